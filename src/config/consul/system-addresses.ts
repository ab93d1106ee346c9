import { dlopen, CString, FFIType, ptr, read, toArrayBuffer, type Pointer } from "bun:ffi";
import { networkInterfaces } from "node:os";
import { LIBC } from "../../base/index.ts";

/** Linux's `IFF_*` flags of an interface. `running`: it has a carrier. */
export const IFF = { up: 0x1, broadcast: 0x2, loopback: 0x8, pointToPoint: 0x10, running: 0x40, multicast: 0x1000 };

export interface SystemAddress {
  /** The name of its interface. */
  readonly name: string;
  readonly address: string;
  /** The prefix length of its network. */
  readonly bits: number;
  /** Bits of `IFF`. */
  readonly flags: number;
}

/**
 * The addresses of all interfaces, in interface order, as Go lists them. The runtime omits interfaces that are down or
 * have no carrier, such as `docker0` while no container runs, so on Linux this calls getifaddrs(3) itself.
 */
export function systemAddresses(): readonly SystemAddress[] {
  return (process.platform === "linux" ? fromLibc() : undefined) ?? fromRuntime();
}

function fromRuntime(): readonly SystemAddress[] {
  return Object.entries(networkInterfaces()).flatMap(([name, found = []]) =>
    found.map(({ address, cidr, internal }) => ({
      name,
      address,
      bits: Number(cidr?.split("/")[1] ?? 0),
      flags: IFF.up | IFF.running | (internal ? IFF.loopback : IFF.broadcast | IFF.multicast),
    })),
  );
}

/** Offsets in `struct ifaddrs` on 64-bit Linux. */
const AT = { next: 0, name: 8, flags: 16, address: 24, netmask: 32 };
/** By address family: the offset and size of the address in its `sockaddr`. */
const FAMILIES = new Map([
  [2, { offset: 4, size: 4 }],
  [10, { offset: 8, size: 16 }],
]);

function fromLibc(): readonly SystemAddress[] | undefined {
  const libc = openLibc();
  const head = new BigUint64Array(1);
  if (libc === undefined || libc.getifaddrs(head) !== 0) return undefined;
  const first = pointerAt(ptr(head), 0);
  // Each interface first appears with its hardware address, in the order of the interface indexes.
  const byName = new Map<string, SystemAddress[]>();
  for (let entry = first; entry !== null; entry = pointerAt(entry, AT.next)) {
    const label = pointerAt(entry, AT.name);
    // `eth0:1` is the label of an address of `eth0`.
    const name = label === null ? "" : new CString(label).replace(/:.*/, "");
    const found = byName.get(name) ?? [];
    byName.set(name, found);
    const [address, mask] = [pointerAt(entry, AT.address), pointerAt(entry, AT.netmask)];
    const family = address === null ? undefined : FAMILIES.get(read.u16(address, 0));
    if (address === null || mask === null || family === undefined) continue;
    const bytesOf = (at: Pointer): Buffer => Buffer.from(toArrayBuffer(at, family.offset, family.size));
    const bits = bytesOf(mask).reduce((sum, byte) => sum + byte.toString(2).replaceAll("0", "").length, 0);
    found.push({ name, address: addressText(bytesOf(address)), bits, flags: read.u32(entry, AT.flags) });
  }
  libc.freeifaddrs(first);
  return [...byName.values()].flat();
}

function pointerAt(base: Pointer, offset: number): Pointer | null {
  const address = read.ptr(base, offset);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the runtime reads pointers as plain numbers
  return address === 0 ? null : (address as Pointer);
}

function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join(".");
  const full = bytes.toString("hex").replaceAll(/.{4}(?!$)/g, "$&:");
  // The URL parser shortens it.
  return new URL(`http://[${full}]`).hostname.slice(1, -1);
}

function openLibc() {
  try {
    return dlopen(LIBC, {
      getifaddrs: { args: [FFIType.ptr], returns: FFIType.i32 },
      freeifaddrs: { args: [FFIType.ptr], returns: FFIType.void },
    }).symbols;
  } catch {
    return undefined;
  }
}

// The runtime's HTTP server neither reports its connections nor lets one be closed. Linux does both, by descriptor.
// ADR 10 has the assumptions.
import { dlopen, FFIType, ptr as pointerOf } from "bun:ffi";
import { openSync, readdirSync, readSync, statSync } from "node:fs";
import { err, LIBC, messageOf, ok, type Result } from "../../../base/index.ts";

const [SOL_SOCKET, SO_LINGER, SO_COOKIE, SOL_TCP, TCP_INFO] = [1, 13, 57, 6, 11];
const [SO_KEEPALIVE, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_DEFER_ACCEPT] = [9, 4, 5, 9];
const [AF_INET, AF_INET6, SHUT_RDWR, TCP_LISTEN] = [2, 10, 2, 10];
/** `MSG_DONTWAIT | MSG_NOSIGNAL` */
const AT_ONCE = 0x40 | 0x4000;
const [MSG_PEEK, MSG_TRUNC, O_CLOEXEC, SO_ATTACH_FILTER] = [0x2, 0x20, 0x80000, 26];
const [SO_REUSEPORT, SO_ATTACH_REUSEPORT_CBPF, BPF_RETURN] = [15, 51, 0x06];
/** A socket filter: load the TCP flags, drop the packet if SYN is set, and otherwise keep it. */
const DROP_SYN = Uint32Array.of(0x30, 13, 0x0100_0045, 0x02, 0x06, 0, 0x06, 0xffff_ffff);
/** Offsets in `struct tcp_info`, and the size that includes them. */
const INFO = { acked: 120, received: 128, unsent: 144, size: 148 };
/**
 * The runtime starts with a table of this many descriptors, of which an idle agent uses about 20. Examining them all
 * would keep the optimizing compiler resident. More descriptors take too long to list in one turn.
 */
const LISTED_COUNT_MAX = 1024;
const DESCRIPTORS = "/proc/self/fd";

export interface Address {
  readonly address: string;
  readonly port: number;
}

export interface ListeningSocket {
  readonly fd: number;
  /** See `idOf`. */
  readonly id: number;
}

export interface KernelConnection {
  readonly kernel: KernelSockets;
  readonly fd: number;
  readonly id: number;
  readonly from: Address;
}

/** The byte counters of a TCP connection. */
export interface Traffic {
  readonly received: number;
  /** Acknowledged by the other side. */
  readonly sent: number;
  /** Written, but without room at the other side. */
  readonly unsent: number;
}

let opened: Result<KernelSockets, string> | undefined;

/** Undefined: this is not Linux, or see `socketProblemAt`. */
export function kernelSockets(): KernelSockets | undefined {
  opened ??= open();
  return opened.ok ? opened.value : undefined;
}

/** Why the sockets of a listener of this process are out of reach. Undefined: they are not. */
export function socketProblemAt(at: Address): string | undefined {
  opened ??= open();
  if (!opened.ok) return opened.error;
  return opened.value.listenersAt(at).length > 0 ? undefined : "the kernel does not report SO_COOKIE and TCP_INFO";
}

function open(): Result<KernelSockets, string> {
  try {
    return ok(new KernelSockets(openLibc()));
  } catch (cause) {
    return err(messageOf(cause));
  }
}

/** The sockets of this process. A descriptor stays with its owner, which closes it. */
export class KernelSockets {
  readonly #libc: Libc;
  /** Stays open, since it is needed most when no descriptor is left. */
  readonly #status = openSync("/proc/self/status", "r");
  readonly #out = Buffer.alloc(1024);
  /** The kernel reads it through a pointer, so it must neither move nor be collected. */
  readonly #program = new Uint32Array(new ArrayBuffer(DROP_SYN.byteLength));
  readonly #size = new Uint32Array(1);

  constructor(libc: Libc) {
    this.#libc = libc;
  }

  /** All descriptors are below this number. */
  descriptorsEnd(): number {
    const listed = this.listDescriptors();
    return listed === undefined ? this.#tableSize() : Math.max(...listed) + 1;
  }

  /** The open descriptors, or undefined if there may be too many to list. */
  listDescriptors(): readonly number[] | undefined {
    try {
      // Since Linux 6.2, the directory's size is the number of descriptors. Before, it is 0.
      const countMax = statSync(DESCRIPTORS).size || this.#tableSize();
      return countMax > LISTED_COUNT_MAX ? undefined : readdirSync(DESCRIPTORS).map(Number);
    } catch {
      // No descriptor is left for the listing.
      return undefined;
    }
  }

  /** Unlike a descriptor, it is never reused. Undefined: this is no socket. */
  idOf(fd: number): number | undefined {
    return this.#option(fd, SOL_SOCKET, SO_COOKIE, 8) ? this.#u64(0) : undefined;
  }

  /** Undefined: this is no TCP connection. */
  trafficOf(fd: number): Traffic | undefined {
    if (!this.#option(fd, SOL_TCP, TCP_INFO, INFO.size) || this.#out[0] === TCP_LISTEN) return undefined;
    const unsent = this.#out.readUInt32LE(INFO.unsent);
    return { received: this.#u64(INFO.received), sent: this.#u64(INFO.acked), unsent };
  }

  addressOf(fd: number, side: "getsockname" | "getpeername"): Address | undefined {
    const out = this.#out;
    this.#size[0] = out.length;
    if (this.#libc[side](fd, out, this.#size) !== 0) return undefined;
    const [family, port] = [out.readUInt16LE(0), out.readUInt16BE(2)];
    if (family === AF_INET) return { address: out.subarray(4, 8).join("."), port };
    if (family !== AF_INET6) return undefined;
    return { address: canonicalAddress(out.toString("hex", 8, 24).replaceAll(/.{4}(?!$)/g, "$&:")), port };
  }

  /** Makes the kernel send a TCP keep-alive probe whenever the connection has been idle for this time. */
  keepAlive(fd: number, idleSeconds: number): void {
    this.#libc.setsockopt(fd, SOL_TCP, TCP_KEEPIDLE, Int32Array.of(idleSeconds), 4);
    // The second probe follows after this interval, 75 s by default, even if the first one was acknowledged.
    this.#libc.setsockopt(fd, SOL_TCP, TCP_KEEPINTVL, Int32Array.of(idleSeconds), 4);
    this.#libc.setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, Int32Array.of(1), 4);
  }

  /** What has been received, and the runtime has not read yet. */
  unreadBytes(fd: number): number {
    return Math.max(0, this.#libc.recv(fd, null, 2 ** 30, AT_ONCE | MSG_PEEK | MSG_TRUNC));
  }

  send(fd: number, text: string): void {
    const bytes = Buffer.from(text);
    this.#libc.send(fd, bytes, bytes.length, AT_ONCE);
  }

  /** The owner sees the end of the connection, and closes it. `dropsUnsent`: the kernel then frees its buffer too. */
  shutDown(fd: number, dropsUnsent: boolean): void {
    if (dropsUnsent) this.#libc.setsockopt(fd, SOL_SOCKET, SO_LINGER, Int32Array.of(1, 0), 8);
    this.#libc.shutdown(fd, SHUT_RDWR);
    // A request that has just arrived must not run, since it gets no response. This flag discards without copying.
    this.#libc.recv(fd, null, 2 ** 30, AT_ONCE | MSG_TRUNC);
  }

  listenersAt(at: Address): readonly ListeningSocket[] {
    const found: ListeningSocket[] = [];
    for (let fd = this.descriptorsEnd() - 1; fd >= 0; fd -= 1) {
      const id = this.#listensAt(fd, at) ? this.idOf(fd) : undefined;
      if (id !== undefined) found.push({ fd, id });
    }
    return found;
  }

  /** Those that a listener at this address has accepted. */
  connectionsAt(at: Address): readonly { readonly fd: number; readonly id: number }[] {
    const found = [];
    for (let fd = this.descriptorsEnd() - 1; fd >= 0; fd -= 1) {
      const local = this.trafficOf(fd) && this.addressOf(fd, "getsockname");
      const id = local !== undefined && isAt(local, at) ? this.idOf(fd) : undefined;
      if (id !== undefined) found.push({ fd, id });
    }
    return found;
  }

  /** Lets a socket with `SO_REUSEPORT` listen at the same address. False: that failed. */
  sharePort({ fd }: ListeningSocket): boolean {
    return this.#libc.setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, Int32Array.of(1), 4) === 0;
  }

  /** Sends all new connections to one of the sockets that share this one's port, counted from the oldest. */
  steer({ fd }: ListeningSocket, position: number): void {
    this.#attach(fd, SO_ATTACH_REUSEPORT_CBPF, Uint32Array.of(BPF_RETURN, position));
  }

  /** Makes a listener accept each connection at once. The runtime has it wait up to a second for the first bytes. */
  acceptAtOnce({ fd }: ListeningSocket): void {
    this.#libc.setsockopt(fd, SOL_TCP, TCP_DEFER_ACCEPT, Int32Array.of(0), 4);
  }

  /** New connections to this socket get no response, so their clients try again. */
  holdOff({ fd, id }: ListeningSocket): void {
    if (this.idOf(fd) === id) this.#attach(fd, SO_ATTACH_FILTER, DROP_SYN);
  }

  /**
   * Closes a listening socket without the runtime, which would close idle connections too. Call `holdOff` a moment
   * before, since closing resets the connections that are not accepted yet.
   */
  closeListener({ fd, id }: ListeningSocket): void {
    // The runtime will close the descriptor, so it must stay taken.
    if (this.idOf(fd) === id) this.#libc.dup3(this.#status, fd, O_CLOEXEC);
  }

  #tableSize(): number {
    const text = this.#out.toString("latin1", 0, readSync(this.#status, this.#out, 0, this.#out.length, 0));
    return Number(/^FDSize:\s*(\d+)/m.exec(text)?.[1] ?? 0);
  }

  #attach(fd: number, option: number, instructions: Uint32Array): void {
    const code = this.#program.subarray(0, instructions.length);
    code.set(instructions);
    const program = BigUint64Array.of(BigInt(code.length / 2), BigInt(pointerOf(code)));
    this.#libc.setsockopt(fd, SOL_SOCKET, option, program, program.byteLength);
  }

  #listensAt(fd: number, at: Address): boolean {
    if (!this.#option(fd, SOL_TCP, TCP_INFO, INFO.size) || this.#out[0] !== TCP_LISTEN) return false;
    const local = this.addressOf(fd, "getsockname");
    return local?.port === at.port && local.address === canonicalAddress(at.address);
  }

  #option(fd: number, level: number, name: number, size: number): boolean {
    this.#size[0] = size;
    return this.#libc.getsockopt(fd, level, name, this.#out, this.#size) === 0 && this.#size[0] === size;
  }

  #u64(at: number): number {
    return this.#out.readUInt32LE(at) + this.#out.readUInt32LE(at + 4) * 2 ** 32;
  }
}

/** Whether a listener at `bound` gets the connections to `local`. */
export function isAt(local: Address, bound: Address): boolean {
  return local.port === bound.port && ["0.0.0.0", "::", local.address].includes(canonicalAddress(bound.address));
}

/** An IPv6 address can be written in many ways. */
export function canonicalAddress(address: string): string {
  if (!address.includes(":")) return address;
  const short = new URL(`http://[${address.replace(/%.*/, "")}]`).hostname.slice(1, -1);
  const [, high, low] = /^::ffff:(\w+):(\w+)$/.exec(short) ?? [];
  if (high === undefined || low === undefined) return short;
  return Buffer.from(high.padStart(4, "0") + low.padStart(4, "0"), "hex").join(".");
}

type Libc = ReturnType<typeof openLibc>;

function openLibc() {
  const { i32, u64, ptr } = FFIType;
  return dlopen(LIBC, {
    getsockopt: { args: [i32, i32, i32, ptr, ptr], returns: i32 },
    setsockopt: { args: [i32, i32, i32, ptr, i32], returns: i32 },
    getsockname: { args: [i32, ptr, ptr], returns: i32 },
    getpeername: { args: [i32, ptr, ptr], returns: i32 },
    send: { args: [i32, ptr, u64, i32], returns: i32 },
    recv: { args: [i32, ptr, u64, i32], returns: i32 },
    dup3: { args: [i32, i32, i32], returns: i32 },
    shutdown: { args: [i32, i32], returns: i32 },
  }).symbols;
}

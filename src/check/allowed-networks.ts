import { BlockList, isIP } from "node:net";

/** Link-local addresses, and the addresses of cloud metadata services, which hand out credentials. */
const GUARDED: readonly (readonly [address: string, bits: number])[] = [
  ["169.254.0.0", 16],
  ["100.100.100.200", 32],
  ["168.63.129.16", 32],
  ["fe80::", 10],
  ["fd00:ec2::254", 128],
  ["fd20:ce::254", 128],
  ["fd00:c1::a9fe:a9fe", 128],
  // 169.254.0.0/16 through NAT64.
  ["64:ff9b::a9fe:0", 112],
];

/** A connection to an unspecified address reaches this loopback address. */
const LOOPBACK_OF: ReadonlyMap<string, string> = new Map([
  ["0.0.0.0", "127.0.0.1"],
  ["::", "::1"],
]);

/** A CIDR range. */
export interface Network {
  readonly address: string;
  readonly bits: number;
}

function listOf(networks: readonly Network[]): BlockList {
  const list = new BlockList();
  for (const { address, bits } of networks) list.addSubnet(address, bits, familyOf(address));
  return list;
}

/**
 * The network allowlist for health checks, `checks.allow`. Clients choose the targets of checks, so it is empty by
 * default. An allowed network includes link-local and metadata addresses only if it lies entirely within one of their
 * ranges.
 */
export class AllowedNetworks {
  readonly #isAny: boolean;
  readonly #wide: BlockList;
  readonly #narrow: BlockList;
  readonly #guarded: BlockList;

  constructor(networks: readonly Network[]) {
    this.#isAny = networks.length > 0;
    const guarded = GUARDED.map(([address, bits]) => ({ address, bits }));
    this.#guarded = listOf(guarded);
    const isNarrow = (network: Network): boolean =>
      guarded.some(
        (range) => network.bits >= range.bits && listOf([range]).check(network.address, familyOf(network.address)),
      );
    this.#narrow = listOf(networks.filter(isNarrow));
    this.#wide = listOf(networks);
  }

  /** Whether any network is allowed. */
  get isAny(): boolean {
    return this.#isAny;
  }

  /** `address`: IPv4 or IPv6. */
  allows(address: string): boolean {
    if (isIP(address) === 0) return false;
    const loopback = LOOPBACK_OF.get(address);
    if (loopback !== undefined && this.allows(loopback)) return true;
    const family = familyOf(address);
    return this.#guarded.check(address, family)
      ? this.#narrow.check(address, family)
      : this.#wide.check(address, family);
  }
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 6 ? "ipv6" : "ipv4";
}

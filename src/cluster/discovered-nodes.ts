import { format } from "../base/index.ts";

const { encode, list, text, versioned } = format;

const ADDRESSES_MAX = 64;

/** The peer addresses of empty nodes, as they are exchanged. */
export const discoveredNodesFormat = versioned(1, "addresses of empty nodes", list(text()));

/**
 * Empty nodes that are not among the join addresses: those that have called this node, and those that they know. So
 * nodes that all have one join address discover each other. None is dropped while this node waits, since an unreachable
 * one may have created a cluster.
 */
export class DiscoveredNodes {
  readonly #addresses = new Set<string>();

  get addresses(): readonly string[] {
    return [...this.#addresses];
  }

  add(addresses: Iterable<string>): void {
    for (const address of addresses)
      if (address !== "" && this.#addresses.size < ADDRESSES_MAX) this.#addresses.add(address);
  }

  encode(): Uint8Array {
    return encode(discoveredNodesFormat, this.addresses);
  }
}

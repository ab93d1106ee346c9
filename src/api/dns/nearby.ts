import type { RegistryQueries } from "../../fsm/index.ts";
import type { Endpoint } from "./endpoints.ts";
import { lower } from "./names.ts";
import { shuffled } from "./shuffle.ts";

export interface NearbyOptions {
  readonly registry: Pick<RegistryQueries, "node">;
  /** The key in `dns.prefer_meta`, and this agent's value; undefined: it prefers no zone. */
  readonly preferredMeta: readonly [key: string, value: string] | undefined;
  /** The name of this agent's node. */
  readonly ownNode: () => string;
  /** From 0 to below 1. */
  readonly random: () => number;
}

/** Which local instances are close to this agent. */
export class Nearby {
  readonly #options: NearbyOptions;
  /** `Endpoints` replaces a list when one of its instances or their nodes changes. */
  readonly #inZone = new WeakMap<readonly Endpoint[], Endpoint[]>();
  /** The list of one result, which has one `Near`. */
  readonly #groups = new WeakMap<readonly Endpoint[], readonly Endpoint[][]>();

  constructor(options: NearbyOptions) {
    this.#options = options;
  }

  /** Those in this agent's zone; undefined: it prefers none. */
  inZone(endpoints: readonly Endpoint[]): Endpoint[] | undefined {
    const value = this.#options.preferredMeta?.[1];
    if (value === undefined) return undefined;
    let list = this.#inZone.get(endpoints);
    if (list === undefined) {
      list = endpoints.filter(({ host, node }) => host !== "" && this.#zoneOf(node) === value);
      this.#inZone.set(endpoints, list);
    }
    return list;
  }

  /** For a query's `Near`: that node, then its zone, then the others, each in random order. */
  sorted(endpoints: readonly Endpoint[], near: string): Endpoint[] {
    const groups = this.#groups.getOrInsertComputed(endpoints, () => this.#byDistance(endpoints, near));
    return groups.flatMap((group) => [...shuffled(group, this.#options.random)]);
  }

  #byDistance(endpoints: readonly Endpoint[], near: string): readonly Endpoint[][] {
    const node = lower(near === "_agent" || near === "_ip" ? this.#options.ownNode() : near);
    const zone = this.#zoneOf(node);
    const groups = Map.groupBy(endpoints, (one) => {
      if (lower(one.node) === node) return 0;
      return zone !== undefined && this.#zoneOf(one.node) === zone ? 1 : 2;
    });
    return ([0, 1, 2] as const).map((distance) => groups.get(distance) ?? []);
  }

  #zoneOf(node: string): string | undefined {
    const { registry, preferredMeta } = this.#options;
    return preferredMeta && registry.node(node)?.meta.find(([key]) => key === preferredMeta[0])?.[1];
  }
}

import type { LogIndex } from "../../base/index.ts";
import type { PlacedInstance, RegistryQueries } from "../../fsm/index.ts";
import { endpointOf } from "./endpoints.ts";
import type { AgentLookup, Found, FoundInstance, FoundInstances } from "./lookups.ts";

const UNAVAILABLE: Found = { kind: "unavailable" };

/** The last change that may have taken an instance out of a query's result. A check that passes takes none out. */
export function changeIndexOf({ instance, node, checks }: PlacedInstance): LogIndex {
  const failing = checks.filter(({ status }) => status !== "passing").map(({ modifyIndex }) => modifyIndex);
  return Math.max(instance.modifyIndex, node.modifyIndex, ...failing);
}

/**
 * The old results of prepared queries, as a client agent may serve them without a server. The agent cannot execute a
 * query, but its catalog is usually newer than the result, so it omits each instance of which it has news.
 */
export class StandIns {
  readonly #registry: RegistryQueries;
  /** The stand-in for each old result, until the catalog changes. A service may have thousands of instances. */
  #confirmed = new WeakMap<FoundInstances, Found>();

  constructor(registry: RegistryQueries) {
    this.#registry = registry;
    registry.onChange(() => (this.#confirmed = new WeakMap()));
  }

  of(lookup: AgentLookup, last: Found): Found {
    if (lookup.datacenter !== "") return last;
    // The query may have instances by now, and clients cache NXDOMAIN.
    if (last.kind === "missing") return UNAVAILABLE;
    if (last.kind !== "instances" || last.datacenter !== "") return last;
    return this.#confirmed.getOrInsertComputed(last, () => this.#confirm(last));
  }

  #confirm(last: FoundInstances): Found {
    const { changeIndex = Infinity } = last;
    const unchanged = [...new Set(last.instances.map(({ service }) => service))]
      .flatMap((service) => this.#registry.instancesOf(service))
      .filter((placed) => placed.status !== "critical" && changeIndexOf(placed) <= changeIndex);
    const places = new Set(unchanged.map((placed) => placeOf(endpointOf(placed))));
    const instances = last.instances.filter((one) => places.has(placeOf(one)));
    return instances.length === 0 ? UNAVAILABLE : { ...last, instances };
  }
}

function placeOf({ service, node, host, port }: Pick<FoundInstance, "service" | "node" | "host" | "port">): string {
  return JSON.stringify([service, node, host, port]);
}

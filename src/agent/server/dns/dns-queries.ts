import {
  changeIndexOf,
  foundInstances,
  isProtocol,
  queryName,
  type DnsPermissions,
  type Found,
} from "../../../api/dns/index.ts";
import { executeQuery, type QueryContext, type QueryReader, type QueryResult } from "../../../app/index.ts";
import type { LogIndex } from "../../../base/index.ts";
import { asciiLower, type PlacedInstance } from "../../../fsm/index.ts";

/** Executes the prepared queries of this datacenter for DNS. */
export class DnsQueries {
  /** What follows each dot in the name of a query, as of an index of their table. */
  #ends = { index: 0, names: new Set<string>() };

  /** `labels`: those before `query`. */
  async find(context: QueryContext, labels: readonly string[], permissions: DnsPermissions): Promise<Found> {
    const name = queryName(labels);
    // Agents share the result, so each applies `Near` itself.
    const request = { name, reader: () => readerWith(permissions), agent: "", near: "", mayFailOver: true };
    const outcome = isProtocol(labels) ? undefined : await executeQuery(context, request);
    if (outcome?.kind === "unavailable" || outcome?.kind === "denied") return { kind: "failed" };
    if (outcome?.kind !== "result" || outcome.instances.length === 0)
      return { kind: outcome === undefined || this.#hasNameBelow(context, name) ? "empty" : "missing" };
    const { query, selected, datacenter, ttlSeconds, gate } = outcome;
    // In a fixed order, an unchanged result keeps its digest. Each answer is shuffled.
    const { instances } = selected;
    for (const { instance } of instances) gate.service(instance.service);
    const isLocal = outcome.failoverCount === 0;
    return {
      kind: "instances",
      datacenter: isLocal ? "" : datacenter,
      instances: foundInstances(instances),
      hasOwnToken: query.secretHash !== "",
      ttlSeconds,
      near: query.selection.near,
      changeIndex: isLocal ? lastChangeOf(context, outcome) : undefined,
    };
  }

  /** Whether a resolver with QNAME minimisation may be on its way to a query whose name has dots. */
  #hasNameBelow({ replica: { fsm } }: QueryContext, name: string): boolean {
    const index = fsm.indexOf({ all: "queries" });
    if (index !== this.#ends.index) {
      this.#ends = { index, names: new Set() };
      for (const query of fsm.queries.list())
        for (const dot of query.name.matchAll(/\./g)) this.#ends.names.add(asciiLower(query.name.slice(dot.index + 1)));
    }
    return this.#ends.names.has(name);
  }
}

function lastChangeOf({ replica: { fsm } }: QueryContext, { query, selected }: QueryResult): LogIndex {
  // A query's token may see only a part of a node, and a client agent compares with the whole.
  const whole = (seen: PlacedInstance): PlacedInstance =>
    query.secretHash === "" ? seen : (fsm.registry.instance(seen.instance.service, seen.instance.instance) ?? seen);
  return selected.instances.reduce((highest, seen) => Math.max(highest, changeIndexOf(whole(seen))), 0);
}

function readerWith({ mayReadInstance, mayReadNode, gate }: DnsPermissions): QueryReader {
  return {
    gate: gate(),
    visible: (placed) => {
      const { instance, node } = placed;
      if (!mayReadInstance(instance.service, node.name)) return undefined;
      // `NodeMeta` would disclose it.
      return mayReadNode(node.name) ? placed : { ...placed, node: { ...node, meta: [] } };
    },
  };
}

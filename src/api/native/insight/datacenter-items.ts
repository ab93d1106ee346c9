import { ConsulAccess, otherName, type Caller, type ServerContext } from "../../../app/index.ts";
import type { Datacenter } from "../../../client/api-types.ts";
import type { QueryRow } from "../../../fsm/index.ts";
import { nameList, type AttentionView, type ListedItem } from "./attention-item.ts";
import { queryList } from "./query-names.ts";

/** Adds the links, and a problem for each that fails. The overall status is about this cluster, so it stays. */
export function withDatacenterItems(view: AttentionView, datacenters: readonly Datacenter[]): AttentionView {
  if (datacenters.length === 0) return view;
  const failing = datacenters.filter(({ state }) => state === "down" || state === "degraded");
  return { ...withItems(view, failing.map(itemOf)), datacenters };
}

/** Adds a problem for the prepared queries whose failover skips a name without a link. The overall status stays. */
export function withFailoverItem(context: ServerContext, caller: Caller, view: AttentionView): AttentionView {
  const { queries, datacenters } = context.replica.fsm;
  const isUnlinked = (target: string): boolean => {
    const name = otherName(context, target);
    // A template's variable may stand for any name.
    return name !== undefined && !name.includes("${") && datacenters.get(name)?.link === undefined;
  };
  const unlinkedOf = ({ selection }: QueryRow): readonly string[] => selection.datacenters.filter(isUnlinked);
  const found = [...queries.list()].filter((query) => unlinkedOf(query).length > 0);
  if (found.length === 0) return view;
  // As a question about the cluster, it is also decided without a leader.
  const permissions = new ConsulAccess(context, caller).permissions({ resource: "query", level: "read", name: "" });
  const shown = found.filter(({ name }) => permissions.allows({ resource: "query", level: "read", name }));
  const targets = shown.length === 0 ? "" : `: ${nameList([...new Set(shown.flatMap(unlinkedOf))])}`;
  const item: ListedItem = {
    kind: "query_target_unlinked",
    level: "warning",
    subject: {},
    since: null,
    ends: null,
    title: `Prepared queries fail over to a datacenter without a link${targets}`,
    text: `It is skipped. Link it, or correct these queries: ${queryList(found, permissions)}.`,
    command: "konsul datacenter list",
  };
  return withItems(view, [item]);
}

function withItems(view: AttentionView, items: readonly ListedItem[]): AttentionView {
  return { ...view, items: [...view.items, ...items] };
}

function itemOf({ name, state, error, failing_servers: servers }: Datacenter): ListedItem {
  const where = servers.length === 0 ? " in one direction" : ` on ${nameList(servers)}`;
  return {
    kind: `datacenter_${state}`,
    level: "warning",
    subject: { datacenter: name },
    since: null,
    ends: null,
    title: `The link to ${name} is down${state === "down" ? "" : where}`,
    text: `${error}.`,
    command: "konsul datacenter list",
  };
}

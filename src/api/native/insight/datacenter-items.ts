import type { Datacenter } from "../../../client/api-types.ts";
import { nameList, type AttentionView, type ListedItem } from "./attention-item.ts";

/** Adds the links, and a problem for each that fails. The overall status is about this cluster, so it stays. */
export function withDatacenterItems(view: AttentionView, datacenters: readonly Datacenter[]): AttentionView {
  if (datacenters.length === 0) return view;
  const failing = datacenters.filter(({ state }) => state === "down" || state === "degraded");
  return { ...view, items: [...view.items, ...failing.map(itemOf)], datacenters };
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

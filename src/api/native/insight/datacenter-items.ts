import { nameList } from "./attention-item.ts";
import type { DatacenterView } from "./datacenter-view.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Adds the links, and a problem for each that fails. The overall status is about this cluster, so it stays. */
export function withDatacenterItems(view: Fields, datacenters: readonly DatacenterView[]): Fields {
  if (datacenters.length === 0) return view;
  const others: readonly unknown[] = Array.isArray(view["items"]) ? view["items"] : [];
  const failing = datacenters.filter(({ failing_servers: servers }) => servers.length > 0);
  return { ...view, items: [...others, ...failing.map(itemOf)], datacenters };
}

function itemOf({ name, state, error, failing_servers: servers }: DatacenterView): Fields {
  const isDown = state === "down";
  return {
    kind: `datacenter_${state}`,
    level: "warning",
    subject: { datacenter: name },
    since: null,
    ends: null,
    title: isDown ? `The link to ${name} is down` : `The link to ${name} is down on ${nameList(servers)}`,
    text: `${error}.`,
    command: "konsul datacenter list",
  };
}

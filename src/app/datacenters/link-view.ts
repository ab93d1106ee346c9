import type { ConsulPermission } from "../../acl/index.ts";
import { foldName } from "../../base/index.ts";
import { SERVERS } from "../../fsm/index.ts";
import type { RequestContext } from "../request-context.ts";
import { isFromLink } from "./from-link.ts";

/** In a request over a link, a `LinkView`. It only takes away from what the request's token may see. */
export const VIEW_HEADER = "x-konsul-view";

/**
 * `complete`: a read that ACLs could filter is denied instead, by the rules alone. `without-nodes`: nodes are shown as to
 * a caller that may read only services.
 */
export type LinkView = "complete" | "without-nodes";

/** What a read shows: the service in its path, the same with its health, all services, or these and the nodes. */
export type CatalogRead = "one-service" | "service-health" | "all-services" | "whole-catalog";

export const ALL_NODES: ConsulPermission = { resource: "node", level: "read", name: "", isPrefix: true };
export const ALL_SERVICES: ConsulPermission = { ...ALL_NODES, resource: "service" };

export function hasView({ headers }: RequestContext["request"], view: LinkView): boolean {
  return headers.get(VIEW_HEADER) === view;
}

/** In a request over a link: a read of a service may find its name in any letter case. */
export const ANY_CASE_HEADER = "x-konsul-any-case";

/**
 * Whether a read of a service finds its name in any letter case. Over a link it must ask for that: a link token may read
 * all services, and the other datacenter may have checked its caller only for the spelling in the path.
 */
export function seesAllSpellings(call: RequestContext): boolean {
  return !isFromLink(call) || call.request.headers.has(ANY_CASE_HEADER);
}

/** With these, no row of the read is hidden. Without `ALL_NODES` itself, rows may have fewer details. */
export function permissionsToReadAll(read: CatalogRead, name: string): readonly ConsulPermission[] {
  if (read === "whole-catalog") return [ALL_SERVICES, ALL_NODES];
  if (read === "all-services") return [ALL_SERVICES, { ...ALL_NODES, ofService: "" }];
  const isOfHealth = read === "service-health";
  // The servers are no service to the native rules.
  const nodes = foldName(name) === SERVERS ? ALL_NODES : { ...ALL_NODES, ofService: name, isOfHealth };
  return [{ resource: "service", level: "read", name, isOfHealth }, nodes];
}

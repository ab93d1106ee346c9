import type { QueryCommand, QueryDefinition, QuerySelection } from "../prepared/query-command.ts";

/** Creates a query for the service `web`, unless the fields say otherwise. */
export function querySet(
  id: string,
  fields: Partial<QueryDefinition> = {},
  selection: Partial<QuerySelection> = {},
): Extract<QueryCommand, { readonly kind: "query-set" }> {
  const lists = { tags: [], ignoredChecks: [], nodeMeta: [], serviceMeta: [], datacenters: [] };
  const unset = { ...lists, service: "web", isOnlyPassing: false, near: "", nearestCount: 0, hasTargets: false };
  const texts = { id, name: "", session: "", secretHash: "", ttl: "" };
  return { kind: "query-set", index: 0, query: { ...texts, selection: { ...unset, ...selection }, ...fields } };
}

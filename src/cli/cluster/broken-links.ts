import { namedServers, serverLabel } from "./named-servers.ts";

/** A sentence for each of the status's `broken_links`. A leader of an earlier release reports none. */
export function brokenLinks({ broken_links: links, nodes }: Readonly<Record<string, unknown>>): readonly string[] {
  const servers = namedServers(nodes);
  const pairs: readonly (readonly unknown[])[] = Array.isArray(links) ? links.filter(Array.isArray) : [];
  return pairs.map((pair) => `${pair.map((id) => serverLabel(servers, id)).join(" and ")} cannot reach each other`);
}

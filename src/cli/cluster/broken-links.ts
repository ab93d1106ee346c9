import type { ClusterStatus } from "../../client/index.ts";
import { namedServers, serverLabel } from "./named-servers.ts";

/** A sentence for each of the status's `broken_links`. */
export function brokenLinks({ broken_links: pairs = [], nodes }: ClusterStatus): readonly string[] {
  const servers = namedServers(nodes);
  return pairs.map((pair) => `${pair.map((id) => serverLabel(servers, id)).join(" and ")} cannot reach each other`);
}

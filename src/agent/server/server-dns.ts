import type { ServerContext } from "../../app/index.ts";
import { startDns } from "../start-dns.ts";
import type { NodeStart } from "../start-options.ts";
import type { ClientAgents } from "./client-agents/accept.ts";
import { ServerLookups } from "./dns-lookups.ts";

/** Starts a server's DNS, and resolves names for its client agents even if its own is off. Returns a function that stops it. */
export function startServerDns(
  { config, clock, logger, files, budget }: NodeStart,
  context: () => ServerContext,
  { hub }: ClientAgents,
  onHalt: (reason: string) => void,
): () => void {
  const lookups = new ServerLookups(context, config.dns);
  context().datacenters?.onChange(() => lookups.noteRemoteChange());
  if (hub !== undefined) {
    hub.resolveName = async (body) => lookups.serve(body);
    hub.untilNameChanges = async () => lookups.untilChange();
  }
  const { replica, ownNodeName: ownNode } = context();
  const parts = { config, replica, clock, logger, metrics: files.metrics, budget: budget.ports.dns };
  return startDns({ ...parts, lookups, ownNode }, onHalt);
}

import type { ServerContext } from "../../../app/index.ts";
import { startDns } from "../../start-dns.ts";
import type { NodeStart } from "../../start-options.ts";
import type { ClientAgents } from "../client-agents/accept.ts";
import { ServerLookups } from "./dns-lookups.ts";
import { FollowerZones } from "../forwarding/follower-zones.ts";
import type { DetourEnds } from "../forwarding/start-detour.ts";

/** Starts a server's DNS, and resolves names for other agents even if its own is off. Returns a function that stops it. */
export function startServerDns(
  { config, clock, logger, files, budget }: NodeStart,
  context: () => ServerContext,
  { hub, detour }: Pick<ClientAgents, "hub"> & { readonly detour: DetourEnds | undefined },
  onHalt: (reason: string) => void,
): () => void {
  const lookups = new ServerLookups(context, config.dns);
  context().datacenters?.onChange(() => lookups.noteRemoteChange());
  if (hub !== undefined) {
    hub.resolveName = async (body) => lookups.serve(body);
    hub.untilNameChanges = async () => lookups.untilChange();
  }
  if (detour !== undefined) {
    const zones = new FollowerZones(context(), lookups);
    detour.receiver.resolve = async (body) => zones.serve(body);
  }
  const askLeader = detour?.sender.resolve.bind(detour.sender);
  const { replica, ownNodeName: ownNode } = context();
  const parts = { config, replica, clock, logger, metrics: files.metrics, budget: budget.ports.dns };
  const onQuery = (): void => replica.neighbours.noteAndReport("");
  return startDns({ ...parts, lookups, ownNode, askLeader, onQuery }, onHalt);
}

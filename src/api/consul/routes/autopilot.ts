import { autopilotTags, changeAutopilot } from "../../../app/index.ts";
import { formatGoDuration, NANOSECONDS_PER_MS } from "../../../base/index.ts";
import type { ServerState } from "../../../cluster/index.ts";
import { json, type Reply } from "../reply.ts";
import { atLeader } from "../at-leader.ts";
import { fieldsOf, readBytes } from "../body.ts";
import { serverError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { CONSISTENCY } from "../parameters.ts";
import { consistencyOf, awaitConsistency } from "../reads.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { peerAddress } from "../servers.ts";

export const AUTOPILOT_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "operator/autopilot/configuration",
    isAboutServers: true,
    skipsDetour: false,
    needs: ["operator", "read"],
    summary: "The autopilot configuration",
    query: CONSISTENCY,
    handle: async (call) => {
      await awaitConsistency(call, consistencyOf(call));
      return json(settingsOf(call));
    },
  },
  {
    method: "PUT",
    skipsDetour: false,
    path: "operator/autopilot/configuration",
    isAboutServers: true,
    needs: ["operator", "write"],
    summary: "Updates the autopilot configuration",
    query: { cas: "only if the configuration has this ModifyIndex" },
    body: { json: "the configuration, as GET returns it" },
    handle: async (call) => {
      const body = await readBytes(call.request, 8192);
      return atLeader(call, async () => putSettings(call, fieldsOf(body)), body);
    },
  },
  {
    method: "GET",
    path: "operator/autopilot/health",
    isAboutServers: true,
    isStatus: true,
    needs: ["operator", "read"],
    summary: "The health of all servers; status 429 if one is not healthy, or the cluster is still forming",
    handle: async (call) => atLeader(call, async () => health(call)),
  },
  {
    method: "GET",
    path: "operator/autopilot/state",
    isAboutServers: true,
    isStatus: true,
    needs: ["operator", "read"],
    summary: "The autopilot state of all servers",
    handle: async (call) => atLeader(call, async () => state(call)),
  },
];

/** The minimum of `LastContactThreshold`. */
const CONTACT_NANOSECONDS_MIN = 100e6;
const UNSET_INDEX = 1;

function settingsOf({ context }: ServerCall): Readonly<Record<string, unknown>> {
  const settings = context.autopilot.settings();
  const tags = autopilotTags(context);
  const index = context.replica.fsm.settingsRow("autopilot")?.modifyIndex ?? UNSET_INDEX;
  return {
    CleanupDeadServers: settings.cleanupDeadServers,
    LastContactThreshold: formatGoDuration(settings.lastContactThresholdMs * NANOSECONDS_PER_MS),
    MaxTrailingLogs: settings.trailingLogsMax,
    MinQuorum: settings.minQuorum,
    ServerStabilizationTime: formatGoDuration(settings.stabilizationMs * NANOSECONDS_PER_MS),
    RedundancyZoneTag: settings.hasRedundancyZones ? tags.zone || "zone" : "",
    DisableUpgradeMigration: !settings.hasUpgradeMigration,
    UpgradeVersionTag: tags.version,
    CreateIndex: index,
    ModifyIndex: index,
  };
}

/**
 * Updates the configuration. Clients send every field, unset ones as `null`, 0 or "", so an unset duration is left
 * unchanged. "0s" is set.
 */
async function putSettings(call: ServerCall, given: Fields): Promise<Reply> {
  given.rejectUnknown(Object.keys(settingsOf(call)).join(" "));
  const known = call.query.index("cas", (text) => serverError(`invalid cas value ${text}`));
  if (known === 0) return json(false);
  // A configuration that was never changed has this index.
  const isUnset = known === UNSET_INDEX && call.context.replica.fsm.settingsRow("autopilot") === undefined;
  const contact = given.duration("LastContactThreshold") ?? 0;
  const stable = given.duration("ServerStabilizationTime") ?? 0;
  const isStableSet = stable !== 0 || given.value("ServerStabilizationTime") === "0s";
  const tags = { zone: given.text("RedundancyZoneTag"), version: given.text("UpgradeVersionTag") };
  const body = {
    cleanup_dead_servers: given.boolean("CleanupDeadServers"),
    ...(contact === 0 ? {} : { last_contact_threshold: msText(Math.max(contact, CONTACT_NANOSECONDS_MIN)) }),
    ...(isStableSet ? { server_stabilization_time: msText(stable) } : {}),
    ...(given.number("MaxTrailingLogs") === 0 ? {} : { max_trailing_logs: given.number("MaxTrailingLogs") }),
    min_quorum: given.number("MinQuorum"),
    redundancy_zones: tags.zone !== "",
    upgrade_migration: !given.boolean("DisableUpgradeMigration"),
  };
  const { kind } = await changeAutopilot(call.context, call, { body, tags, isWhole: true, index: isUnset ? 0 : known });
  if (tags.version !== "") call.context.logger.warn("UpgradeVersionTag has no effect: autopilot compares releases");
  return json(kind === "settings-changed");
}

function msText(nanoseconds: number): string {
  return `${Math.ceil(nanoseconds / NANOSECONDS_PER_MS)}ms`;
}

function health(call: ServerCall): Reply {
  const { isHealthy: isWhole, failureTolerance, servers } = call.context.autopilot.health();
  const seen = [...servers.values()].map((server) => seenServer(call, server));
  const isHealthy = isWhole && seen.every(({ fields }) => fields.Healthy) && !isForming(call);
  const reply = {
    Healthy: isHealthy,
    FailureTolerance: failureTolerance,
    Servers: seen.map(({ fields, role, isAlive }) => ({
      ...fields,
      SerfStatus: isAlive ? "alive" : "failed",
      Leader: role === "leader",
      Voter: role === "leader" || role === "voter",
    })),
  };
  return json(reply, { status: isHealthy ? 200 : 429 });
}

function state(call: ServerCall): Reply {
  const { isHealthy, failureTolerance, leader, voters, servers } = call.context.autopilot.health();
  const seen = [...servers.values()].map((server): readonly [string, unknown] => {
    const { fields, role, isAlive } = seenServer(call, server);
    const NodeStatus = isAlive ? "alive" : "failed";
    return [fields.ID, { ...fields, NodeStatus, ReadReplica: false, Status: role, Meta: {}, NodeType: "voter" }];
  });
  return json({
    Healthy: isHealthy && !isForming(call),
    FailureTolerance: failureTolerance,
    OptimisticFailureTolerance: failureTolerance,
    Leader: leader,
    Voters: voters,
    Servers: Object.fromEntries(seen),
  });
}

function isForming({ context }: ServerCall): boolean {
  return context.replica.status().core.isForming;
}

/** A server without contact for longer than this counts as failed. */
const ALIVE_MS = 10_000;

interface SeenServer {
  readonly role: string;
  readonly isAlive: boolean;
  readonly fields: Readonly<Record<string, unknown>> & { readonly ID: string; readonly Healthy: boolean };
}

function seenServer({ context }: Call, { id, state: role, isHealthy, stableSince, stats }: ServerState): SeenServer {
  const { core } = context.replica.status();
  const member = [...core.membership.members.values()].find((one) => one.id === id);
  const contactMs = Math.round(stats.lastContactMs);
  return {
    role,
    isAlive: stats.lastContactMs >= 0 && contactMs < ALIVE_MS,
    fields: {
      ID: id,
      Name: member?.name ?? id,
      Address: member === undefined ? "" : peerAddress(member),
      Version: member?.version ?? "",
      LastContact: formatGoDuration(Math.max(0, contactMs) * NANOSECONDS_PER_MS),
      LastTerm: core.term,
      LastIndex: stats.lastIndex,
      Healthy: isHealthy,
      StableSince: new Date(stableSince).toISOString(),
    },
  };
}

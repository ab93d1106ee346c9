import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import {
  ApiError,
  isQuorumStalled,
  isUnreachable,
  notLeaderError,
  quorumHealth,
  RECOVERY_ADVICE,
  refuseIfUntrusted,
  type Context,
  type ServerContext,
} from "../../../app/index.ts";
import { parseMemberKey, pause, type MemberKey } from "../../../base/index.ts";
import type { ClusterStatus, CurrentLeader, PeerList } from "../../../client/api-types.ts";
import { distrustedIds, needsRecovery } from "../../../cluster/index.ts";
import type { Replica } from "../../../replica/index.ts";
import { parameter } from "../../http/index.ts";
import { BACKUP_CACHE_MS, backupView } from "../insight/backup-view.ts";
import { datacenterViews, DATACENTERS_CACHE_MS } from "../insight/datacenter-view.ts";
import { clusterFindings } from "../insight/security.ts";
import { bestView, leaderView } from "../leader-view.ts";
import { CLUSTER_READ, STATUS_READ } from "../permissions.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { CLUSTER_STATUS, CURRENT_LEADER, PEER_LIST, RAFT_CONFIGURATION, SNAPSHOT_TAKEN } from "../schemas/cluster.ts";
import { voterShortage, withShortage } from "../voter-shortage.ts";
import { serversOf } from "./autopilot.ts";

export function clusterRoutes(router: Router): void {
  router
    .get("/cluster/status", clusterStatus, {
      isServedBeforeRestore: true,
      needs: STATUS_READ,
      summary: "Reports the leader's view of the cluster",
      query: "any",
      responses: { 200: CLUSTER_STATUS },
    })
    .get("/cluster/leader", clusterLeader, {
      needs: CLUSTER_READ,
      summary: "Returns the leader",
      query: "any",
      responses: { 200: CURRENT_LEADER, 404: "`no_leader`: no leader is known, or the cluster is still forming" },
    })
    .get("/cluster/peers", listPeers, {
      isServedBeforeRestore: true,
      needs: STATUS_READ,
      summary: "Lists the servers",
      query: "any",
      responses: { 200: PEER_LIST },
    })
    .get("/cluster/config", clusterConfig, {
      isServedBeforeRestore: true,
      needs: CLUSTER_READ,
      summary: "Returns the Raft membership",
      query: "any",
      responses: { 200: RAFT_CONFIGURATION },
    })
    .post("/cluster/snapshot", takeSnapshot, {
      needs: CLUSTER_ADMIN,
      summary: "Takes a Raft snapshot on the leader",
      query: [parameter("local", "boolean", "takes it on this server, even if it is a follower")],
      responses: {
        200: SNAPSHOT_TAKEN,
        307: WRITE_FAILURES[307],
        409: "another snapshot is still in progress, or the log is empty",
      },
    });
}

type Status = ReturnType<Replica["status"]>;
type Member = NonNullable<ReturnType<Replica["leader"]>>;
type NodeFields = ClusterStatus["nodes"][number];

function nameFields(member: Member): Omit<CurrentLeader, "term"> {
  const { id, name, address, httpAddress } = member;
  return { id, name, address, http_address: httpAddress };
}

function stateOf(context: ServerContext, status: Status, key: MemberKey): NodeFields["state"] {
  const { core, self } = status;
  if (key === core.leader) return "leader";
  if (key === self) return core.role === "pre-candidate" ? "candidate" : core.role;
  if (isUnreachable(context, status, key)) return "unreachable";
  return core.membership.voters.includes(key) ? "follower" : "learner";
}

function nodeFields(context: ServerContext): readonly NodeFields[] {
  const status = context.replica.status();
  const { core, now, self } = status;
  return [...core.membership.members].map(([key, member]): NodeFields => {
    const peer = core.peers.find((one) => one.key === key);
    const match = key === self ? core.durableIndex : peer?.match;
    return {
      ...nameFields(member),
      state: stateOf(context, status, key),
      voter: core.membership.voters.includes(key),
      zone: member.zone === "" ? null : member.zone,
      version: member.version,
      last_contact_ms:
        peer === undefined || peer.lastContact === -Infinity ? null : Math.max(0, Math.round(now - peer.lastContact)),
      match_index: match ?? null,
      lag_entries: match === undefined ? null : Math.max(0, core.lastIndex - match),
      disk_full: context.hasFullDisk(key),
      stalled: context.stalls.of(key) ?? null,
    };
  });
}

/** The leader's view of the cluster, with the statistics of the local log. */
export async function clusterStatus(context: ServerContext, call: Call<typeof CLUSTER_STATUS>): Promise<Response> {
  const [remote, security, backup, datacenters] = await Promise.all([
    leaderView<ClusterStatus>(context, call),
    clusterFindings(context, call),
    backupView(context, call, BACKUP_CACHE_MS),
    datacenterViews(context, call, DATACENTERS_CACHE_MS),
  ]);
  const own = ownStatus(context);
  const view: ClusterStatus = remote === undefined ? own : { ...remote, stats: own.stats };
  const whole: ClusterStatus = { ...view, security, backup, ...(datacenters.length > 0 && { datacenters }) };
  return call.respond.json(withShortage(whole, await voterShortage(context, call)));
}

/** Only the leader reports `healthy`: another server uses its local view only if it cannot reach the leader. */
export function ownStatus(context: ServerContext): ClusterStatus {
  const status = context.replica.status();
  const { core } = status;
  const voters = core.membership.voters.length;
  const quorum = Math.floor(voters / 2) + 1;
  const isLeader = core.role === "leader";
  const { healthyVoters: healthy, failureTolerance, brokenLinks } = quorumHealth(context, status);
  const leader = context.replica.leader();
  const isTimeDisputed = context.clocks.isDisputed;
  const isStopped = needsRecovery(core);
  const pending = context.replica.pendingRestore();
  const doesDataDiffer = context.comparison.differences().length > 0;
  const isAllHealthy = isLeader && healthy === voters && brokenLinks.length === 0 && !isTimeDisputed && !doesDataDiffer;
  return {
    cluster_id: context.clusterId,
    state:
      leader === undefined || isStopped || pending !== undefined || isQuorumStalled(context, status)
        ? "unavailable"
        : isAllHealthy
          ? "healthy"
          : "degraded",
    leader: leader === undefined ? null : nameFields(leader),
    nodes: nodeFields(context),
    quorum,
    voters,
    healthy_voters: isLeader ? healthy : null,
    failure_tolerance: isLeader ? failureTolerance : null,
    broken_links: brokenLinks.map(ids),
    distrusted: distrustedIds(core),
    ...(isStopped
      ? { advice: `The distrusted servers were rolled back, or their disks failed: ${RECOVERY_ADVICE}` }
      : {}),
    ...(pending === undefined ? {} : { restore_pending: pending }),
    clocks_disagree: isTimeDisputed,
    data_differs: doesDataDiffer,
    autopilot: isLeader ? autopilotOf(context) : null,
    ...(isLeader ? {} : { partial: true }),
    stats: {
      term: core.term,
      commit_index: core.commit,
      applied_index: core.applied,
      state_index: context.replica.fsm.stateIndex,
      last_log_index: core.lastIndex,
      first_log_index: core.firstIndex,
      last_snapshot_index: core.snapshotIndex,
      log_size_bytes: context.replica.logSizeBytes(),
    },
  };
}

function autopilotOf(context: ServerContext): ClusterStatus["autopilot"] {
  const health = context.autopilot.health();
  return { healthy: health.isHealthy, servers: serversOf(health) };
}

function clusterLeader(context: Context, { respond }: Call<typeof CURRENT_LEADER>): Response {
  refuseIfUntrusted(context.replica);
  const leader = context.replica.leader();
  if (leader === undefined) throw new ApiError("no_leader", "There is no leader", { status: 404 });
  // Scripts wait for a leader before their first write.
  if (context.replica.status().core.isForming)
    throw new ApiError("no_leader", "The cluster is still forming", { status: 404 });
  return respond.json({ ...nameFields(leader), term: context.replica.status().core.term });
}

async function listPeers(context: ServerContext, call: Call<typeof PEER_LIST>): Promise<Response> {
  return call.respond.json(await bestView(context, call, clusterPeers));
}

function clusterPeers(context: ServerContext): PeerList {
  const peers = nodeFields(context).map(({ id, name, address, http_address, voter, state, zone, version }) => ({
    id,
    name,
    address,
    http_address,
    voter,
    state,
    zone,
    version,
  }));
  return { peers };
}

function ids(keys: readonly string[]): string[] {
  return keys.map((key) => parseMemberKey(key).id);
}

function clusterConfig(context: Context, { respond }: Call<typeof RAFT_CONFIGURATION>): Response {
  const { core } = context.replica.status();
  const { voters, outgoing, learners, clusterVersion } = core.membership;
  return respond.json({
    index: core.membershipIndex,
    voters: ids(voters),
    outgoing: ids(outgoing),
    learners: ids(learners),
    cluster_version: clusterVersion,
    epoch: context.epoch,
  });
}

const BUSY_MS = 50;

/** Takes a snapshot on the leader, or with `local` on this node, for example to free space on its disk. */
export async function takeSnapshot(
  context: Context,
  { respond }: Call<typeof SNAPSHOT_TAKEN>,
  query: Query,
): Promise<Response> {
  const isLocal = query.flag("local");
  if (!isLocal && context.replica.status().core.role !== "leader") throw notLeaderError(context);
  const { clock, limits, replica } = context;
  const deadline = clock.now() + limits.requestTimeoutMs;
  let outcome = await replica.takeSnapshot();
  // The node also takes snapshots automatically, for example after a restore. One in progress may miss the latest
  // writes.
  while (outcome.kind === "busy" && clock.now() < deadline) {
    await pause(clock, BUSY_MS);
    outcome = await replica.takeSnapshot();
  }
  if (outcome.kind === "busy") throw new ApiError("conflict", "Another snapshot is in progress");
  if (outcome.kind === "failed") throw new ApiError("internal", `The snapshot failed: ${outcome.reason}`);
  const { meta } = outcome;
  if (meta === undefined) throw new ApiError("conflict", "There is nothing to take a snapshot of yet");
  const duration = outcome.kind === "taken" ? Math.round(outcome.durationMs) : 0;
  return respond.json({
    index: meta.index,
    state_index: meta.index + replica.fsm.stateIndex - replica.fsm.appliedIndex,
    term: meta.term,
    size_bytes: meta.sizeBytes,
    duration_ms: duration,
    id: meta.id,
  });
}

import { CLUSTER_VERSION_MIN } from "../base/index.ts";
import { REMOVED_MESSAGE } from "../replica/index.ts";
import { awaitedRestore } from "./backup/pending-restore.ts";
import type { ServerContext } from "./context.ts";
import { isInitialTokenDue, whyNoInitialToken } from "./initial-token.ts";

type DiskFacts = Pick<ServerContext, "replica" | "stalls" | "fullDisks">;
type ServingFacts = DiskFacts & Pick<ServerContext, "health" | "access">;

/** Why this server can store no write at all; undefined: it can. */
export function diskFault({ replica, stalls, fullDisks }: DiskFacts): string | undefined {
  if (stalls.isOwnDiskStalled) return "the disk of this server does not respond";
  return fullDisks.bytesToFree(replica.status().self) > 0 ? "the disk of this server is full" : undefined;
}

/** Why this node should not get requests, or cannot take the place of another server yet; undefined: it is ready. */
export function notReady(context: ServingFacts & Pick<ServerContext, "awaitsFirstVote">): string | undefined {
  const reason = notServing(context);
  if (reason !== undefined) return reason;
  return context.awaitsFirstVote() ? "this server is not a voter yet" : undefined;
}

/** Why this node should not get requests; undefined: it can serve them. */
export function notServing(context: ServingFacts): string | undefined {
  const { condition, core, leaderCommit } = context.replica.status();
  if (condition.kind === "untrusted" || condition.kind === "halted") return condition.reason;
  if (condition.kind !== "running") return "this node is not running";
  if (core.role === "removed") return REMOVED_MESSAGE;
  // With a full disk, a server that is up to date stays ready: all disks tend to fill at once, and reads must go on.
  const fault = context.stalls.isOwnDiskStalled || context.replica.isBehind() ? diskFault(context) : undefined;
  if (fault !== undefined) return fault;
  if (core.leader === undefined) return "no cluster leader";
  if (core.isForming) return "the cluster is still forming: it waits for raft.bootstrap_expect voters";
  const awaited = awaitedRestore(context.replica);
  if (awaited !== undefined) return awaited;
  const { lagEntriesMax, lagMsMax, lastContactMsMax } = context.health;
  const lag = leaderCommit - core.applied;
  const { ageMs } = context.replica.freshness();
  if (!context.replica.hasCaughtUp()) return `this node has not caught up since it started: ${lag} entries are missing`;
  const version = context.replica.clusterVersion();
  if (version < CLUSTER_VERSION_MIN)
    return `the cluster has version ${version}, and this release needs ${CLUSTER_VERSION_MIN}: if an earlier release leads, run konsul cluster upgrade finalize`;
  if (lag > lagEntriesMax) return `this node is ${lag} entries behind the leader`;
  if (context.replica.isBehind() || (lag > 0 && context.replica.isOlderThan(lagMsMax)))
    return `this node has been behind for ${Math.round(ageMs)} ms`;
  if (isInitialTokenDue(context)) return whyNoInitialToken(context.access);
  // Without known entries to apply, only silence makes the state old.
  return lag <= 0 && ageMs > lastContactMsMax
    ? `this node has had no contact with the leader for ${Math.round(ageMs)} ms`
    : undefined;
}

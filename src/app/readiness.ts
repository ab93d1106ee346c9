import { REMOVED } from "../replica/index.ts";
import type { Context } from "./context.ts";

/** Undefined: ready. Else why this node should not get requests. */
export function notReady(deps: Pick<Context, "replica" | "health">): string | undefined {
  const { condition, core, leaderCommit } = deps.replica.status();
  if (condition.kind === "untrusted" || condition.kind === "halted") return condition.reason;
  if (condition.kind !== "running") return "this node is not running";
  if (core.role === "removed") return REMOVED;
  if (core.leader === undefined) return "no node leads";
  const { lagEntriesMax, lagMsMax, lastContactMsMax } = deps.health;
  const lag = leaderCommit - core.applied;
  const lagMs = deps.replica.lagMs();
  const { lastContactMs } = deps.replica.freshness();
  if (!deps.replica.hasCaughtUp()) return `this node has not caught up since it started: ${lag} entries are missing`;
  if (lag > lagEntriesMax) return `this node is ${lag} entries behind the leader`;
  if (lagMs > lagMsMax) return `this node has been behind for ${Math.round(lagMs)} ms`;
  return lastContactMs > lastContactMsMax
    ? `this node has not heard the leader for ${Math.round(lastContactMs)} ms`
    : undefined;
}

import type { MemberKey } from "../base/index.ts";
import { watchDisk } from "./faults/disk-watch.ts";
import { isElectable, startPreVote } from "./election/election.ts";
import { tryFastFailover } from "./election/failover.ts";
import { becomeFollower, restartElectionTimer, setLeader } from "./election/follower.ts";
import { nextTimeStep } from "./election/leader.ts";
import { hasQuorum } from "./membership/quorum.ts";
import { nextResend, resendReads } from "./replication/read-index.ts";
import type { Leading, State } from "./state.ts";
import { failTransferRequest, repeatTimeoutNow } from "./election/transfer.ts";

/** Everything that happens because time passed. */
export function onTick(s: State): void {
  const gap = s.now - s.lastTickAt;
  s.lastTickAt = s.now;
  const { transferRequest } = s;
  if (transferRequest !== undefined && s.now >= transferRequest.deadline && s.leading?.transfer === undefined) {
    failTransferRequest(s, "no other leader appeared in time");
  }
  if (s.leading === undefined) tickFollower(s);
  else tickLeader(s, s.leading, gap);
}

/** When the next tick is due. */
export function nextWake(s: State): number {
  const { leading, fast, transferRequest } = s;
  let at = transferRequest?.deadline ?? Infinity;
  if (s.loadRetryAt > s.now) at = Math.min(at, s.loadRetryAt);
  if (leading !== undefined) {
    const { heartbeatAt, transfer } = leading;
    return Math.min(at, heartbeatAt, nextTimeStep(leading), transfer?.deadline ?? Infinity);
  }
  if (fast !== undefined) at = Math.min(at, fast.at);
  at = Math.min(at, nextResend(s));
  return s.isRetired ? at : Math.min(at, s.electionAt);
}

function tickFollower(s: State): void {
  resendReads(s);
  tryFastFailover(s);
  if (s.now < s.electionAt) return;
  // A candidate's requests leave only once its own vote is on disk, so its election has not begun yet.
  if (s.role === "candidate" && !s.durability.isTermDurable && !s.isDiskFull) restartElectionTimer(s);
  else if (isElectable(s)) startPreVote(s, false);
  else {
    becomeFollower(s, s.hard.term, "no leader");
    setLeader(s, undefined, undefined);
    restartElectionTimer(s);
  }
}

function tickLeader(s: State, leading: Leading, gap: number): void {
  const { timing } = s.options;
  if (isOwnDelay(s, leading, gap)) {
    leading.quorumCheckFrom = s.now + timing.leaderLeaseTimeoutMs;
    s.out.mark("late-tick");
  }
  watchDisk(s, leading);
  if (s.leading === undefined) return;
  // If all processes are as late as this one, an answer waits for the follower, for the leader and for its next tick.
  const lateMs = Math.max(0, gap - timing.heartbeatTimeoutMs / 10);
  const dueAt = s.now - 3 * lateMs;
  const isChecked = s.now >= leading.quorumCheckFrom && dueAt >= leading.since + timing.leaderLeaseTimeoutMs;
  // planted: leads-without-contact
  if (isChecked && !hasContact(s, leading, dueAt)) {
    s.out.mark("check-quorum-failed");
    becomeFollower(s, s.hard.term, "no quorum of voters answers");
    return;
  }
  if (s.now < leading.heartbeatAt) return;
  leading.wantsRound = true;
  repeatTimeoutNow(leading);
}

/**
 * Whether the process did not run for so long that the followers' answers are old through no fault of theirs. A stall
 * shorter than the lease counts only if there was contact before it, so a slow leader that is cut off still steps down.
 */
function isOwnDelay(s: State, leading: Leading, gap: number): boolean {
  const { leaderLeaseTimeoutMs, heartbeatTimeoutMs } = s.options.timing;
  if (gap > leaderLeaseTimeoutMs) return true;
  const hasMissedRound = gap > heartbeatTimeoutMs / 5;
  return hasMissedRound && hasContact(s, leading, s.now - gap);
}

/**
 * Whether a quorum of voters has answered messages of the lease timeout before `at`. A leader without this contact must fall
 * silent: its heartbeats would keep voters from electing a leader that reaches the majority. @see thesis §6.2
 */
function hasContact(s: State, leading: Leading, at: number): boolean {
  const since = at - s.options.timing.leaderLeaseTimeoutMs;
  return hasQuorum(
    s.members.effective.membership,
    (key: MemberKey) => key === s.self || (leading.progress.get(key)?.contact ?? -Infinity) >= since,
  );
}

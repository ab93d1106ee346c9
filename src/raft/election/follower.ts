import type { BootId, LogIndex, MemberKey, Term } from "../../base/index.ts";
import { committedIndex } from "../membership/quorum.ts";
import { publishRole } from "../role.ts";
import { setHard, send } from "../send.ts";
import type { Leading, State } from "../state.ts";

/**
 * A random time in [min, 2·min). It differs each time, so that two nodes do not collide again and again. @see Raft §5.2
 */
export function randomTimeout(s: State, min: number): number {
  return s.now + min * (1 + s.options.random());
}

export function restartElectionTimer(s: State): void {
  s.electionAt = randomTimeout(s, s.options.timing.heartbeatTimeoutMs);
}

/** Enters a term, or stays in it, without leading or campaigning. `leader` stays unknown until it speaks. */
export function becomeFollower(s: State, term: Term, reason: string): void {
  if (term > s.hard.term) {
    // planted: vote-of-the-old-term
    setHard(s, { term, vote: undefined });
    setLeader(s, undefined, undefined);
  }
  const wasLeader = s.leading !== undefined;
  if (wasLeader) giveUpLeading(s);
  s.role = "follower";
  s.campaign.votes.clear();
  if (wasLeader) {
    setLeader(s, undefined, undefined);
    restartElectionTimer(s);
  }
  publishRole(s, reason);
}

/**
 * Takes a message of the current term's leader: it is alive, and protected from elections for a while. False: the term
 * has another leader, which only a voter that forgot its vote can cause.
 */
export function heardLeader(s: State, leader: MemberKey, boot: BootId): boolean {
  if (s.leader !== undefined && s.leader !== leader) {
    diverged(s, leader, s.log.lastIndex);
    return false;
  }
  if (s.role !== "follower") becomeFollower(s, s.hard.term, `${leader} leads`);
  setLeader(s, leader, boot);
  s.leaderContact = s.now;
  s.isLeaderGone = false;
  s.fast = undefined;
  restartElectionTimer(s);
  return true;
}

/** This node's history and the peer's cannot both be true. The driver halts, and neither is changed. */
export function diverged(s: State, peer: MemberKey, index: LogIndex): void {
  s.out.observe({ kind: "diverged", index, term: s.log.termAt(index) ?? 0, peer });
}

export function setLeader(s: State, leader: MemberKey | undefined, boot: BootId | undefined): void {
  s.leaderBoot = boot;
  if (s.leader === leader) return;
  s.leader = leader;
  s.isLeaderGone = false;
  s.out.observe({ kind: "leader", leader, term: s.hard.term });
  retryForwardedReads(s);
  settleTransferRequest(s);
}

/** Reads that wait for a leader's answer must be asked again. */
export function retryForwardedReads(s: State): void {
  if (s.forwardedReads.size === 0) return;
  for (const request of s.forwardedReads.keys()) s.out.done(request, { kind: "retry" });
  s.forwardedReads.clear();
}

/** Ends this leadership: answers all waiting requests and clears the leader's state. */
function giveUpLeading(s: State): void {
  const { leading, out } = s;
  if (leading === undefined) return;
  for (const progress of leading.progress.values()) {
    if (progress.isSendingSnapshot) out.cancelSnapshot(progress.key, progress.session);
  }
  for (const read of leading.reads) {
    if (read.from === undefined) out.done(read.request, { kind: "retry" });
    else
      send(
        s,
        { to: read.from.key },
        { kind: "read-index-reply", request: read.request, ok: false, index: 0, commit: 0 },
      );
  }
  if (leading.change !== undefined) out.done(leading.change.request, { kind: "unknown" });
  // As a leader, this node may not have heard from a quorum yet. Then its contact with the earlier leader counts.
  s.leaderContact = Math.max(s.leaderContact, Math.min(s.now, quorumContact(s, leading)));
  s.announcements.currentAt = Math.min(s.now, currentAt(s));
  s.leading = undefined;
}

/** Until when the applied state has all acknowledged writes. A leader has them for as long as its lease lasts. */
export function currentAt(s: State): number {
  const { leading, announcements } = s;
  if (leading === undefined || s.applied < leading.termStart) return announcements.currentAt;
  return Math.max(announcements.currentAt, quorumContact(s, leading) + s.options.timing.leaderLeaseTimeoutMs);
}

/** Time until which a quorum had answered this leader. After it, the node may have led in name only. */
function quorumContact(s: State, { progress }: Leading): number {
  const contactOf = (key: MemberKey): number => (key === s.self ? Infinity : (progress.get(key)?.contact ?? -Infinity));
  return committedIndex(s.members.effective.membership, contactOf);
}

/** A transfer that was requested on this node is done when another node is known to lead. */
function settleTransferRequest(s: State): void {
  const { transferRequest, leader } = s;
  if (transferRequest === undefined || leader === undefined || leader === s.self) return;
  s.transferRequest = undefined;
  s.out.done(transferRequest.request, { kind: "ok" });
}

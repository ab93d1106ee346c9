import type { BootId, MemberKey } from "../../base/index.ts";
import type { AppendReply, SnapshotReply } from "../message.ts";
import type { Progress } from "./progress.ts";
import { accuse, learnSeq } from "../faults/rollback.ts";
import type { Leading, State } from "../state.ts";

interface From {
  readonly key: MemberKey;
  readonly boot: BootId;
}

/** Takes a follower's answer of the current term. @see Raft §5.3 */
export function onAppendReply(s: State, leading: Leading, from: From, reply: AppendReply): void {
  const progress = leading.progress.get(from.key);
  if (progress === undefined || progress.session !== reply.session || reply.round > leading.round) {
    s.out.mark("ack-of-another-session");
    return;
  }
  // planted: lost-acknowledgement-unnoticed
  if (progress.floor.provesLoss(reply, leading.round)) return accuse(s, from.key, from.boot);
  learnSeq(s, { ...from, seq: reply.seq });
  progress.applied = Math.max(progress.applied, reply.applied);
  if (reply.round > progress.ackedRound) {
    progress.ackedRound = reply.round;
    // Out of contact for long, a learner that had caught up may be as far behind as a new one.
    const wasAway = s.now - progress.contact > s.options.timing.electionTimeoutMs;
    if (progress.isCaughtUp && wasAway) progress.restartCatchUp(roundFrom(s));
    progress.contact = Math.max(progress.contact, leading.rounds.sentAt(reply.round));
    progress.latency.onResponse(s.now - Math.max(progress.contact, progress.since));
  }
  if (reply.ok) onMatch(s, leading, progress, reply.match);
  else onRejection(s, progress, reply);
}

/** The follower's disk holds a snapshot and its log starts behind it. */
export function onSnapshotReply(s: State, leading: Leading, from: From, reply: SnapshotReply): void {
  const progress = leading.progress.get(from.key);
  if (progress === undefined || progress.session !== reply.session) return;
  if (!reply.ok) {
    progress.isSendingSnapshot = false;
    progress.snapshotRetryAt = s.now + s.options.timing.electionTimeoutMs;
    return;
  }
  onMatch(s, leading, progress, reply.index);
}

function onMatch(s: State, leading: Leading, progress: Progress, match: number): void {
  if (match > s.log.lastIndex) {
    s.out.observe({ kind: "dropped", reason: "acknowledges entries that were never sent", from: progress.key });
    return;
  }
  const isNews = progress.acknowledge(match, s.now);
  if (isNews) leading.isCommitDirty = true;
  if (isNews || match === s.log.lastIndex) progress.movedAt = s.now;
  // Checked for repeated answers, too: in an idle cluster a late learner gets no new entries to acknowledge.
  checkCatchUp(s, progress);
  if (progress.state === "probe") progress.becomeReplicate();
  else if (progress.state === "snapshot" && match >= s.log.base.index) {
    if (progress.isSendingSnapshot) s.out.cancelSnapshot(progress.key, progress.session);
    progress.becomeProbe(match + 1);
  }
}

/**
 * The logs differ at the refused entry. Go back by whole terms, but not before the last entry that is known to match.
 */
function onRejection(s: State, progress: Progress, reply: AppendReply): void {
  const refused = reply.match;
  // A probe cannot go below `match`: sent again at once, it would be refused without pause.
  const isStale = refused <= progress.match || (progress.state === "probe" && refused !== progress.next - 1);
  if (isStale || progress.state === "snapshot") return;
  const hint = s.log.lastIndexOfTermAtMost(reply.hintIndex, reply.hintTerm);
  progress.becomeProbe(Math.max(1, Math.min(refused, hint + 1)));
}

/**
 * A catch-up round ends when the learner has all entries that this log had at the beginning of the round. @see thesis
 * §4.2.1
 */
function checkCatchUp(s: State, progress: Progress): void {
  if (progress.isCaughtUp || progress.match < progress.catchUp.target) return;
  const { timing } = s.options;
  // The learner finishes one write, and then stores the round's last entry.
  const limitMs = timing.electionTimeoutMs + 2 * s.durability.allowanceMs(timing);
  if (s.now - progress.catchUp.startedAt < limitMs) progress.isCaughtUp = true;
  else progress.restartCatchUp(roundFrom(s));
}

function roundFrom(s: State): Progress["catchUp"] {
  return { target: s.log.lastIndex, startedAt: s.now };
}

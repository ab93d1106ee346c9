import type { MemberKey } from "../base/index.ts";
import { advanceCommit } from "./commit.ts";
import { settleMembership, tellRemoved } from "./membership-leader.ts";
import { confirmReads } from "./read-index.ts";
import { replicate, sendEmpty } from "./replicate.ts";
import { logSeqs } from "./rollback.ts";
import type { Leading, State } from "./state.ts";
import { advanceTransfer } from "./transfer.ts";

/**
 * The leader's work at the end of each step, whatever the event was. Events only update the state, and this function
 * derives every action from it. So no action can be missed because its event was.
 */
export function settleLeader(s: State): void {
  const { leading } = s;
  if (leading === undefined) return;
  const { committed } = s.members;
  advanceCommit(s, leading);
  if (s.members.committed !== committed) tellRemoved(s, committed.membership.members);
  confirmReads(s, leading);
  settleMembership(s, leading);
  if (s.leading === undefined) return;
  advanceTransfer(s, leading);
  if (s.leading === undefined) return;
  logSeqs(s, leading);
  tellCommit(s, leading);
  replicate(s, leading);
}

/** Sends the commit index to a follower at once, unless new entries for it are about to carry the index. */
export function tellCommitTo(s: State, to: MemberKey): void {
  const progress = s.leading?.progress.get(to);
  if (s.leading === undefined || progress === undefined) return;
  if (progress.state === "replicate" && progress.next > s.log.lastIndex) sendEmpty(s, s.leading, progress);
}

/** Sends the commit index to followers without entries on their way, because the next heartbeat may be far off. */
function tellCommit(s: State, leading: Leading): void {
  if (s.now < leading.commitNoticeAt) return;
  leading.commitNoticeAt = Infinity;
  if (leading.wantsRound) return;
  for (const progress of leading.progress.values()) {
    if (progress.state === "replicate" && progress.next > s.log.lastIndex) sendEmpty(s, leading, progress);
  }
}

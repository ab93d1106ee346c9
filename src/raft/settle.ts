import { advanceCommit } from "./commit.ts";
import { settleMembership, tellRemoved } from "./membership-leader.ts";
import { confirmReads } from "./read-index.ts";
import { replicate } from "./replicate.ts";
import { logSeqs } from "./rollback.ts";
import type { State } from "./state.ts";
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
  replicate(s, leading);
}

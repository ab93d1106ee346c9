import { advanceCommit } from "./replication/commit.ts";
import { settleMembership, tellRemoved } from "./membership/membership-leader.ts";
import { confirmReads } from "./replication/read-index.ts";
import { replicate } from "./replication/replicate.ts";
import { logSeqs } from "./faults/rollback.ts";
import type { State } from "./state.ts";
import { advanceTransfer } from "./election/transfer.ts";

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

import type { State } from "../state.ts";

/**
 * Whether the cluster still waits for its expected voters. It begins with one voter, and a write that only this one had
 * would be lost with its disk. Without a leader, the newest membership decides, as the commit index may be out of date.
 */
export function isForming({ members, leader }: State): boolean {
  // planted: never-forming
  if (members.effective.membership.votersExpected !== undefined) return true;
  return leader !== undefined && members.committed.membership.votersExpected !== undefined;
}

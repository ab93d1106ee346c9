import type { MemberKey } from "../../base/index.ts";
import { publishMembership } from "../role.ts";
import { committedIndex } from "../membership/quorum.ts";
import type { Leading, State } from "../state.ts";
import { isCounted } from "../faults/trust.ts";

/** Raises the commit index, and marks the memberships up to it as committed. */
export function commitTo(s: State, index: number): void {
  if (index <= s.commit) return;
  s.commit = index;
  if (s.members.commit(index)) publishMembership(s);
}

/**
 * Commits an entry of this term once a quorum of voters has it on disk. Entries of older terms are committed only
 * together with one of this term. The leader counts itself like any other voter: by the entries on its own disk. @see
 * Raft §5.4.2, Figure 8
 */
export function advanceCommit(s: State, leading: Leading): void {
  if (!leading.isCommitDirty) return;
  leading.isCommitDirty = false;
  const acked = (key: MemberKey): number | undefined => {
    if (key === s.self) return ownDurable(s);
    return isCounted(s, key) ? leading.progress.get(key)?.match : 0;
  };
  const index = committedIndex(s.members.effective.membership, acked);
  // planted: old-terms-counted
  if (index <= s.commit || s.log.termAt(index) !== s.hard.term) return;
  commitTo(s, index);
}

/**
 * Whether this leader has committed an entry of its own term. Only then does its commit index cover all committed
 * entries. @see thesis §6.4
 */
export function hasCommittedOwnTerm(s: State, leading: Leading): boolean {
  return s.commit >= leading.termStart;
}

function ownDurable(s: State): number {
  // planted: own-disk-not-awaited
  return s.duplicates.has(s.self) ? 0 : s.durability.index;
}

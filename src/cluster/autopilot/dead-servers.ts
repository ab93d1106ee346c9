/** A member, as dead server cleanup sees it. */
export interface Candidate {
  readonly id: string;
  readonly isVoter: boolean;
  /** A voter, or a learner that may become one. False for read replicas. */
  readonly mayVote: boolean;
  /** Unreachable for longer than `dead_server_after`. */
  readonly isDead: boolean;
}

/**
 * The server to remove next; undefined: none. Learners go first, then voters. The limits are:
 *
 * - never more than a minority of the present voters;
 * - at least `votersMin` voters are left;
 * - at least `minQuorum` servers that may vote are left. So dead standbys count, as the operator relies on them.
 *
 * One server at a time, because each removal changes the answer.
 *
 * @see hashicorp/raft-autopilot, adjudicateRemoval: the minimum counts potential voters
 */
export function nextDeadServer(
  servers: readonly Candidate[],
  minQuorum: number,
  votersMin = minQuorum,
): string | undefined {
  const leftCount = servers.filter(({ mayVote }) => mayVote).length - 1;
  const learner = servers.find(
    ({ isVoter, mayVote, isDead }) => isDead && !isVoter && (!mayVote || leftCount >= minQuorum),
  );
  if (learner !== undefined) return learner.id;
  const voters = servers.filter(({ isVoter }) => isVoter);
  const dead = voters.filter(({ isDead }) => isDead);
  const removableMax = Math.floor((voters.length - 1) / 2);
  // If more voters are dead, there is no quorum, and it is unclear which side should go on.
  if (dead.length === 0 || dead.length > removableMax || voters.length - 1 < votersMin) return undefined;
  return dead[0]?.id;
}

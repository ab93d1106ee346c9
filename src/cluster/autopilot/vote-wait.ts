/** No setting and no election makes a server wait longer than this after it has caught up. */
const WAIT_MS_MAX = 30_000;
/** Autopilot needs some seconds for a promotion, also without a stabilization time. */
const WAIT_MS_MIN = 10_000;

/** What a server knows of itself. Times in ms. */
export interface VoteFacts {
  readonly now: number;
  readonly term: number;
  readonly hasCaughtUp: boolean;
  /** It is a voter, and no pending change of the membership promotes or demotes it. */
  readonly votes: boolean;
  readonly isReadReplica: boolean;
  readonly isVoterMissing: boolean;
  readonly stabilizationMs: number;
}

/**
 * Decides how long a server that has just started waits for its vote before it is ready. Automation stops the next
 * server as soon as this one is ready, and the quorum may then depend on that vote. A server that gets none in twice
 * the stabilization time is a standby.
 */
export class VoteWait {
  #expectsVote: boolean;
  #caughtUpAt: number | undefined;
  #term: number | undefined;
  /** A new leader begins the stabilization time again. */
  #termSeenAt = 0;

  /** `expectsVote`: the server is new, or was a voter at its stop. Any other waits only if it finds a voter missing. */
  constructor(expectsVote: boolean) {
    this.#expectsVote = expectsVote;
  }

  /** Call this often, as the times count from the first call that sees a change. */
  isOver({ now, term, hasCaughtUp, votes, isReadReplica, isVoterMissing, stabilizationMs }: VoteFacts): boolean {
    if (votes || isReadReplica) return true;
    if (!hasCaughtUp) return false;
    this.#expectsVote ||= isVoterMissing;
    if (!this.#expectsVote) return true;
    this.#caughtUpAt ??= now;
    if (term !== this.#term) this.#termSeenAt = now;
    this.#term = term;
    const standbyAt = this.#termSeenAt + Math.max(2 * stabilizationMs, WAIT_MS_MIN);
    return now >= Math.min(standbyAt, this.#caughtUpAt + WAIT_MS_MAX);
  }
}

import { repeat, type Clock, type Term } from "../../base/index.ts";
import { TIME_OF_DAY } from "../../fsm/index.ts";
import type { Replica } from "../replica.ts";

export interface TimeKeeperOptions {
  readonly replica: Replica;
  /** With the time of day that the servers agree on. */
  readonly clock: Clock;
  /** Whether a majority of the servers agrees with `clock`. */
  readonly isTimeAgreed: () => boolean;
}

const POLL_MS = 200;
/** Proposals within this time share one check. */
const CHECK_MS_MIN = 1;
/** A smaller drift is not worth a log entry. */
const DRIFT_MS_MAX = 1000;

/**
 * Keeps the offset between cluster time and the time of day in the log, so that every server gives an entry the same
 * date. Cluster time stands still while there is no leader or the leader is paused, and the wall clock may be set. So
 * the leader checks the offset before it proposes a write, and the correction precedes that write in the log.
 */
export class TimeKeeper {
  readonly stop: () => void;
  readonly #options: TimeKeeperOptions;
  /** The agreed time of day at monotonic time 0. It is kept, as a long pause expires the other servers' readings. */
  #origin: number | undefined;
  #proposed: { readonly term: Term; readonly offset: number; isApplied: boolean } | undefined;
  #checkedAt = -Infinity;
  #settledTerm: Term | undefined;

  constructor(options: TimeKeeperOptions) {
    this.#options = options;
    const { replica, clock } = options;
    this.stop = repeat(clock, POLL_MS, () => this.#check());
    replica.beforePropose(() => {
      if (clock.now() - this.#checkedAt >= CHECK_MS_MIN) this.#check();
    });
  }

  /** Call this when entries were applied, so that a new leader writes its offset at once. */
  onApplied(): void {
    const { clock, replica } = this.#options;
    if (replica.leadingTerm() === this.#settledTerm || !replica.isSettledLeader()) return;
    this.#settledTerm = replica.leadingTerm();
    clock.defer(() => this.#check());
  }

  #check(): void {
    const { replica, clock, isTimeAgreed } = this.#options;
    this.#checkedAt = clock.now();
    if (isTimeAgreed()) this.#origin = clock.wall() - this.#checkedAt;
    const term = replica.leadingTerm();
    if (term === undefined || this.#origin === undefined) return;
    const { now, clusterTime } = replica.status();
    if (clusterTime === undefined) return;
    const offset = Math.round(this.#origin + now - clusterTime);
    if (!this.#isInLog(term, offset)) void this.#propose(term, offset);
  }

  #isInLog(term: Term, offset: number): boolean {
    const proposed = this.#proposed;
    if (proposed?.term !== term || Math.abs(offset - proposed.offset) >= DRIFT_MS_MAX) return false;
    // A restore brings the offset of the backup.
    return !proposed.isApplied || this.#options.replica.fsm.settings(TIME_OF_DAY) === String(proposed.offset);
  }

  async #propose(term: Term, offset: number): Promise<void> {
    const proposed = { term, offset, isApplied: false };
    this.#proposed = proposed;
    const { replica } = this.#options;
    const outcome = await replica.write({ kind: "settings-set", name: TIME_OF_DAY, text: String(offset) });
    if (outcome.kind === "done") proposed.isApplied = true;
    else if (this.#proposed === proposed) this.#proposed = undefined;
  }
}

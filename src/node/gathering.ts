// Group commit: the proposals of several clients share one transaction and one sync.
import type { Clock, Timer } from "../base/index.ts";

/**
 * How long a batch may wait after it could have left, in whole milliseconds, the resolution of timers. It grows with
 * the number of expected proposals, as their clients write again one after the other. A longer wait gains nothing.
 */
const PATIENCE = { msMin: 1, msMax: 3, proposalsPerMs: 20 };
/** A batch leaves when this part of the expected proposals has come. */
const ENOUGH = 0.9;
/** A wait was useless if less than this part of the expected proposals came. */
const IN_VAIN = 0.25;
/** After useless waits, at most this many batches leave at once before the next wait. */
const REST_BATCHES_MAX = 63;

/** Clients that have not written again this long after their last response are no longer expected. */
const IDLE_MS = 10;

interface Wait {
  /** 0: the wait is over. The timer sets it, as it may fire a little early. */
  until: number;
  /** Number of waiting proposals at its beginning. */
  readonly waitingCount: number;
  readonly timer: Timer;
}

/**
 * Decides when the waiting proposals leave as one batch.
 *
 * Each batch costs every node a transaction, a message and the wake-ups of its threads, whatever its size. Clients that
 * have just got an answer often write again at once. So a batch waits a moment until as many proposals are there as
 * were unanswered at the same time before. Without this wait, the clients would stay split into groups whose batches
 * leave one after the other. A single client never waits, nor does the first write after a pause.
 *
 * If a wait was useless, because the clients did not write again in time, the next batches leave at once. Each further
 * useless wait doubles their number. (PostgreSQL has the settings `commit_delay` and `commit_siblings` for the same
 * purpose.)
 */
export class Gathering {
  readonly #clock: Clock;
  readonly #askAgain: () => void;
  /** The most proposals that were unanswered at the same time, since the last wait that ended by time. */
  #expected = 0;
  #answeredAt = Infinity;
  #wait: Wait | undefined;
  /** Number of further batches that leave at once, and that number after the last useless wait. */
  #rest = 0;
  #lastRest = 0;

  /** `askAgain` is called when a wait ends by time. */
  constructor(clock: Clock, askAgain: () => void) {
    this.#clock = clock;
    this.#askAgain = askAgain;
  }

  /**
   * Whether the waiting proposals (at least one) should wait for more of them. If so, a wait begins.
   * `underWayCount`: proposals that left earlier and are still unanswered.
   */
  holds(waitingCount: number, underWayCount: number): boolean {
    if (underWayCount === 0 && this.#clock.now() - this.#answeredAt > IDLE_MS) this.#expected = 0;
    this.#expected = Math.max(this.#expected, waitingCount + underWayCount);
    if (waitingCount >= this.#expected * ENOUGH || this.#rest > 0) return false;
    this.#wait ??= this.#begin(waitingCount);
    return !this.#isOver(this.#wait);
  }

  /** Called when a batch leaves. If it leaves early, for any reason, the next batches may wait again. */
  onBatch(waitingCount: number, underWayCount: number): void {
    if (this.#rest > 0) this.#rest -= 1;
    if (this.#wait === undefined) return;
    if (this.#isOver(this.#wait)) {
      const isInVain = this.#wasInVain(this.#wait, waitingCount, underWayCount);
      this.#lastRest = isInVain ? Math.min(2 * this.#lastRest + 1, REST_BATCHES_MAX) : 0;
      this.#expected = waitingCount + underWayCount;
    } else this.#lastRest = 0;
    this.#rest = this.#lastRest;
    this.cancel();
  }

  /** Called when proposals have got their outcomes. */
  onAnswered(): void {
    this.#answeredAt = this.#clock.now();
  }

  /** Forgets a wait that has begun. */
  cancel(): void {
    this.#wait?.timer.cancel();
    this.#wait = undefined;
  }

  /** Whether a wait was useless: few proposals came, or the missing clients are still waiting for their last answer. */
  #wasInVain(wait: Wait, waitingCount: number, underWayCount: number): boolean {
    const came = waitingCount - wait.waitingCount;
    const hopedFor = this.#expected - wait.waitingCount;
    return came < hopedFor * IN_VAIN || underWayCount > this.#expected - this.#expected * ENOUGH;
  }

  #begin(waitingCount: number): Wait {
    const { msMin, msMax, proposalsPerMs } = PATIENCE;
    const until = this.#clock.now() + Math.min(msMax, Math.max(msMin, Math.round(this.#expected / proposalsPerMs)));
    const timer = this.#clock.at(until, () => {
      if (this.#wait !== undefined) this.#wait.until = 0;
      this.#askAgain();
    });
    return { until, waitingCount, timer };
  }

  #isOver({ until }: Wait): boolean {
    return this.#clock.now() >= until;
  }
}

import { Ring, type Clock } from "../../base/index.ts";

/** The time for paced work in one turn of the event loop. */
const TURN_MS = 5;
/** Each message causes about so much work elsewhere, however small it is. */
const OVERHEAD_MS = 0.002;
const LARGE_BYTES = 16 * 1024;

/**
 * Spreads the decoding and encoding of messages over turns of the event loop, so that Raft and other callers get their
 * turns. Small and large messages wait apart, and alternate.
 */
export class Pacer {
  readonly #clock: Clock;
  readonly #small = new Ring<() => void>();
  readonly #large = new Ring<() => void>();
  #spentMs = 0;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` now if this turn has time left. `bytes`: what it may have to read. */
  run<T>(work: () => T, bytes = 0): T | Promise<T> {
    if (this.#spentMs < TURN_MS) return this.#measure(work);
    return new Promise((resolve, reject) => {
      (bytes > LARGE_BYTES ? this.#large : this.#small).push(() => {
        try {
          resolve(this.#measure(work));
        } catch (cause) {
          reject(cause);
        }
      });
    });
  }

  #measure<T>(work: () => T): T {
    const clock = this.#clock;
    if (!this.#isScheduled) clock.defer(this.#nextTurn);
    this.#isScheduled = true;
    const startedAt = clock.now();
    try {
      return work();
    } finally {
      this.#spentMs += clock.now() - startedAt + OVERHEAD_MS;
    }
  }

  readonly #nextTurn = (): void => {
    this.#isScheduled = false;
    this.#spentMs = 0;
    while (this.#spentMs < TURN_MS && this.#small.length + this.#large.length > 0) {
      while (this.#spentMs < TURN_MS / 2 && this.#small.length > 0) runFirst(this.#small);
      runFirst(this.#large.length > 0 ? this.#large : this.#small);
    }
  };
}

function runFirst(queue: Ring<() => void>): void {
  const work = queue.at(0);
  if (work === undefined) return;
  queue.drop(1);
  work();
}

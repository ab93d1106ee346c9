import type { Clock } from "../base/index.ts";

const AT_ONCE_MAX = 32;

/**
 * Limits the callbacks that run in one turn of the event loop. One change can wake thousands of reads. If the leader
 * answered all of them in a row, it would send no heartbeats meanwhile, and the followers would elect another leader.
 */
export class TurnQueue {
  readonly #clock: Pick<Clock, "defer">;
  #ranCount = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Pick<Clock, "defer">) {
    this.#clock = clock;
  }

  /** Calls back at once if this turn has capacity, otherwise in a later turn, in order. */
  run(go: () => void): void {
    if (this.#ranCount === AT_ONCE_MAX) {
      this.#waiting.push(go);
      return;
    }
    if (this.#ranCount === 0) this.#clock.defer(() => this.#nextTurn());
    this.#ranCount += 1;
    go();
  }

  #nextTurn(): void {
    this.#ranCount = 0;
    for (const go of this.#waiting.splice(0, AT_ONCE_MAX)) this.run(go);
  }
}

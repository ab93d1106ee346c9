import type { Clock } from "../../base/index.ts";

export interface QueueLimits {
  readonly runningMax: number;
  /** Of one client. */
  readonly waitingMax: number;
  readonly waitMsMax: number;
}

/** Limits how much work runs at once. Clients take turns, so one with a long queue delays another by one turn. */
export class FairQueue {
  readonly #clock: Clock;
  readonly #limits: QueueLimits;
  /** By client, the next one first. */
  readonly #waiting = new Map<string, Set<() => void>>();
  #runningCount = 0;

  constructor(clock: Clock, limits: QueueLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** True: the work may run, and must call `leave` at its end. False: the client's queue is full, or took too long. */
  async enter(client: string): Promise<boolean> {
    if (this.#runningCount < this.#limits.runningMax) {
      this.#runningCount += 1;
      return true;
    }
    const queue = this.#waiting.get(client) ?? new Set();
    if (queue.size >= this.#limits.waitingMax) return false;
    this.#waiting.set(client, queue);
    return new Promise((resolve) => {
      const timer = this.#clock.at(this.#clock.now() + this.#limits.waitMsMax, () => {
        queue.delete(start);
        if (queue.size === 0) this.#waiting.delete(client);
        resolve(false);
      });
      const start = (): void => {
        timer.cancel();
        resolve(true);
      };
      queue.add(start);
    });
  }

  leave(): void {
    for (const [client, queue] of this.#waiting) {
      for (const start of queue) {
        queue.delete(start);
        this.#waiting.delete(client);
        if (queue.size > 0) this.#waiting.set(client, queue);
        return start();
      }
    }
    this.#runningCount -= 1;
  }
}

import type { Clock } from "../base/index.ts";

interface Waiter {
  readonly cost: number;
  readonly enter: () => void;
}

/** Admits work while the cost of the running work is below a capacity. The applications that wait take turns. */
export class Lane {
  readonly #clock: Pick<Clock, "now" | "at">;
  readonly #capacity: number;
  /** By application, in the order of their turns. */
  readonly #waiting = new Map<string, Set<Waiter>>();
  #cost = 0;

  constructor(clock: Pick<Clock, "now" | "at">, capacity: number) {
    this.#clock = clock;
    this.#capacity = capacity;
  }

  get isIdle(): boolean {
    return this.#cost === 0;
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0;
  }

  /** False: the time is up. After true, the caller must call `leave` with the same cost. */
  async enter(application: string, cost: number, waitMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const queue = this.#waiting.getOrInsertComputed(application, () => new Set());
      const timer = this.#clock.at(this.#clock.now() + waitMs, () => {
        queue.delete(waiter);
        if (queue.size === 0) this.#waiting.delete(application);
        resolve(false);
      });
      const enter = (): void => {
        timer.cancel();
        resolve(true);
      };
      const waiter = { cost, enter };
      queue.add(waiter);
      this.#admit();
    });
  }

  leave(cost: number): void {
    this.#cost -= cost;
    this.#admit();
  }

  #admit(): void {
    for (const [application, queue] of this.#waiting) {
      const [waiter] = queue;
      if (waiter === undefined || this.#cost >= this.#capacity) return;
      queue.delete(waiter);
      this.#waiting.delete(application);
      if (queue.size > 0) this.#waiting.set(application, queue);
      this.#cost += waiter.cost;
      waiter.enter();
    }
  }
}

import type { Clock } from "../../base/index.ts";

interface Waiter {
  readonly cost: number;
  readonly enter: () => void;
}

interface Queue {
  readonly waiters: Set<Waiter>;
  cost: number;
}

/** Admits work while the cost of the running work is below a capacity. The applications that wait take turns. */
export class Lane {
  readonly #clock: Pick<Clock, "now" | "at">;
  /** The most work that one application may have waiting. */
  readonly #waitingCostMax: number;
  /** By application, in the order of their turns. */
  readonly #waiting = new Map<string, Queue>();
  #capacity: number;
  #cost = 0;

  constructor(clock: Pick<Clock, "now" | "at">, capacity: number, waitingCostMax = Infinity) {
    this.#clock = clock;
    this.#capacity = capacity;
    this.#waitingCostMax = waitingCostMax;
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * Waits for a place, which `leave` frees with the same cost. False: the time is up, or the application has too much
   * work waiting.
   */
  async enter(application: string, cost: number, waitMs: number): Promise<boolean> {
    if (this.#cost < this.#capacity) {
      this.#cost += cost;
      return true;
    }
    const queue = this.#waiting.getOrInsertComputed(application, () => ({ waiters: new Set(), cost: 0 }));
    if (queue.cost >= this.#waitingCostMax) return false;
    return new Promise((resolve) => {
      const timer = this.#clock.at(this.#clock.now() + waitMs, () => {
        queue.waiters.delete(waiter);
        queue.cost -= cost;
        if (queue.waiters.size === 0) this.#waiting.delete(application);
        resolve(false);
      });
      const enter = (): void => {
        timer.cancel();
        resolve(true);
      };
      const waiter = { cost, enter };
      queue.waiters.add(waiter);
      queue.cost += cost;
    });
  }

  leave(cost: number): void {
    this.#cost -= cost;
    this.resize(this.#capacity);
  }

  /** Admits the waiters that fit, so nobody waits while the lane has room. */
  resize(capacity: number): void {
    this.#capacity = capacity;
    for (const [application, queue] of this.#waiting) {
      const [waiter] = queue.waiters;
      if (waiter === undefined || this.#cost >= capacity) return;
      queue.waiters.delete(waiter);
      queue.cost -= waiter.cost;
      this.#waiting.delete(application);
      if (queue.waiters.size > 0) this.#waiting.set(application, queue);
      this.#cost += waiter.cost;
      waiter.enter();
    }
  }
}

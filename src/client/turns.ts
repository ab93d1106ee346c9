import { Scope, sleep } from "./scope.ts";

/** Lets the callers of one client that contend for a key go ahead one at a time, in the order of their calls. */
export class Turns {
  /** The first of each set has its turn. */
  readonly #queues = new Map<string, Set<() => void>>();

  /** Waits for the turn, but no longer than `waitMs` or the signal. Returns the function that ends it. */
  async take(key: string, signal: AbortSignal | undefined, waitMs = Infinity): Promise<() => void> {
    const queue = this.#queues.get(key) ?? new Set();
    const waiting = new Scope(signal);
    const wake = (): void => waiting.abort();
    this.#queues.set(key, queue.add(wake));
    if (queue.size > 1) await sleep(waitMs, waiting.signal);
    waiting.close();
    return () => {
      if (!queue.delete(wake)) return;
      const [next] = queue;
      if (next === undefined) this.#queues.delete(key);
      else next();
    };
  }

  /** Lets all who wait go ahead. */
  openUp(key: string): void {
    for (const wake of this.#queues.get(key) ?? []) wake();
  }
}

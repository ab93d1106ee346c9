import type { Timer } from "./clock.ts";

/** Wakes the periodic work that sleeps until something changes. See `repeat`. */
export class ChangeSignal {
  readonly #sleepers = new Set<() => void>();
  #count = 0;

  /** The number of changes so far. */
  get count(): number {
    return this.#count;
  }

  /** It only sets timers, so it may be called in the middle of a change. */
  notify(): void {
    this.#count += 1;
    if (this.#sleepers.size === 0) return;
    for (const wake of this.#sleepers) wake();
    this.#sleepers.clear();
  }

  /** Calls `wake` once, at the next change. */
  onNext(wake: () => void): Timer {
    this.#sleepers.add(wake);
    return { cancel: () => void this.#sleepers.delete(wake) };
  }
}

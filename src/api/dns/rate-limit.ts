import type { Clock } from "../../base/index.ts";

/**
 * The most addresses that are counted in one second. Above it, counting restarts, so that a flood of spoofed addresses
 * cannot exhaust memory.
 */
const ADDRESSES_MAX = 100_000;

/** Rate-limits UDP responses per client address and second, because source addresses can be spoofed. */
export class ResponseRateLimit {
  readonly #max: number;
  readonly #clock: Clock;
  readonly #counts = new Map<string, number>();
  #until = 0;

  /** `max` 0: no limit. */
  constructor(max: number, clock: Clock) {
    this.#max = max;
    this.#clock = clock;
  }

  isReached(address: string): boolean {
    if (this.#max === 0) return false;
    const now = this.#clock.now();
    if (now >= this.#until || this.#counts.size >= ADDRESSES_MAX) {
      this.#counts.clear();
      this.#until = now + 1000;
    }
    const count = (this.#counts.get(address) ?? 0) + 1;
    this.#counts.set(address, count);
    return count > this.#max;
  }
}

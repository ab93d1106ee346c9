import type { Clock } from "../../base/index.ts";

/** The maximum that the time between two ticks counts for. */
const TICK_MS_MAX = 250;

/**
 * The time in ms during which this process was awake and could hear its clients. A pause of the process (SIGSTOP, a
 * suspended machine) counts for one tick at most, so no TTL expires because of it. This clock may run slow, never fast.
 */
export class AwakeClock {
  readonly #clock: Clock;
  #base = 0;
  #lastTick: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#lastTick = clock.now();
  }

  now(): number {
    return this.#base + Math.min(this.#clock.now() - this.#lastTick, TICK_MS_MAX);
  }

  /** Call this at least every 250 ms while anything is timed: any longer time between two calls does not count. */
  tick(): void {
    this.#base = this.now();
    this.#lastTick = this.#clock.now();
  }
}

import type { Clock } from "../base/index.ts";
import { ConnectionError, ERROR } from "./frames.ts";
import type { Rate } from "./limits.ts";

/** A token bucket for one kind of frame that is cheap to send and makes the server work. */
export class FloodGuard {
  readonly #what: string;
  readonly #rate: Rate;
  readonly #clock: Clock;
  #tokens: number;
  #filledAt: number;

  constructor(what: string, rate: Rate, clock: Clock) {
    this.#what = what;
    this.#rate = rate;
    this.#clock = clock;
    this.#tokens = rate.burst;
    this.#filledAt = clock.now();
  }

  /** @throws ConnectionError */
  count(): void {
    const { burst, perSecond } = this.#rate;
    const now = this.#clock.now();
    this.#tokens = Math.min(burst, this.#tokens + ((now - this.#filledAt) * perSecond) / 1000) - 1;
    this.#filledAt = now;
    if (this.#tokens < 0) throw new ConnectionError(ERROR.enhanceYourCalm, `too many ${this.#what}`);
  }

  permit(count: number): void {
    this.#tokens += count;
  }
}

import type { Clock, Timer } from "../../base/index.ts";

/** A call gets a timer of its own only if it is still running after this time. */
const GRACE_MS = 50;

export interface Expiring {
  expire(): void;
}

/** The deadlines of running calls. Nearly every call has one and ends long before it, so a timer for each is a waste. */
export class Deadlines {
  readonly #clock: Clock;
  readonly #recent = new Map<Expiring, number>();
  readonly #timers = new Map<Expiring, Timer>();
  #isSweepScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(call: Expiring, timeoutMs: number): void {
    const now = this.#clock.now();
    if (timeoutMs <= GRACE_MS) return this.#arm(call, now + timeoutMs);
    this.#recent.set(call, now + timeoutMs);
    if (this.#isSweepScheduled) return;
    this.#isSweepScheduled = true;
    this.#clock.at(now + GRACE_MS, () => this.#sweep());
  }

  remove(call: Expiring): void {
    if (this.#recent.delete(call)) return;
    this.#timers.get(call)?.cancel();
    this.#timers.delete(call);
  }

  #sweep(): void {
    this.#isSweepScheduled = false;
    for (const [call, deadline] of this.#recent) this.#arm(call, deadline);
    this.#recent.clear();
  }

  #arm(call: Expiring, deadline: number): void {
    this.#timers.set(
      call,
      this.#clock.at(deadline, () => call.expire()),
    );
  }
}

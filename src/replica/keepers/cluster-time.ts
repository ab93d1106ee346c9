import type { KonsulFsm } from "../../fsm/index.ts";
import type { AwakeClock } from "./awake-clock.ts";

/**
 * Estimates the time stamp that the leader would give to an entry now. The last entry may be old, as a quiet cluster
 * writes few.
 */
export class ClusterTime {
  readonly #fsm: Pick<KonsulFsm, "appliedIndex" | "appliedTime">;
  readonly #clock: Pick<AwakeClock, "now">;
  #index = -1;
  #seenAt = 0;

  constructor(fsm: Pick<KonsulFsm, "appliedIndex" | "appliedTime">, clock: Pick<AwakeClock, "now">) {
    this.#fsm = fsm;
    this.#clock = clock;
  }

  /** Call this regularly: time passes from the first call after an entry on. The result may be late, never early. */
  now(): number {
    if (this.#index !== this.#fsm.appliedIndex) {
      this.#index = this.#fsm.appliedIndex;
      this.#seenAt = this.#clock.now();
    }
    return this.#fsm.appliedTime + this.#clock.now() - this.#seenAt;
  }
}

/** For so long the time of day must have passed steadily. */
const STEADY_MS = 3_600_000;
/** A clock that is set by more than this has jumped. */
const JUMP_MS = 60_000;

/**
 * Whether the time of day is sure enough to delete by it what is old. A machine may start with a wrong clock that is set
 * soon: so the time must have passed for an hour as a monotonic clock counts it.
 */
export class SteadyTime {
  readonly #steadyMs: number;
  #steady: { readonly since: number; readonly began: number } | undefined;

  /** `ageMs`: the age at which things are deleted. Once the time has passed steadily for so long, they are that old. */
  constructor(ageMs = STEADY_MS) {
    this.#steadyMs = Math.min(ageMs, STEADY_MS);
  }

  /** Call this again and again. `now`: monotonic ms. `wall`: ms since 1970; undefined: nobody knows it. */
  isSure(now: number, wall: number | undefined): boolean {
    if (wall === undefined) {
      this.#steady = undefined;
      return false;
    }
    const began = wall - now;
    if (this.#steady === undefined || Math.abs(began - this.#steady.began) > JUMP_MS)
      this.#steady = { since: now, began };
    return now - this.#steady.since >= this.#steadyMs;
  }
}

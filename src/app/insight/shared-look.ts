import type { Clock } from "../../base/index.ts";

/** A look at thousands of things takes a few hundredths of a second: then its result stays for so long for each. */
const REST_MS = 0.1;
/** So few are looked at for each who asks. */
const FREE = 100;

/** A look that all who ask at the same time share. */
export class SharedLook<Found> {
  readonly #clock: Pick<Clock, "now">;
  readonly #see: () => Promise<{ readonly found: Found; readonly count: number }>;
  #running: Promise<Found> | undefined;
  #last: { readonly found: Found; readonly until: number } | undefined;

  /** `see` also tells how many things it looked at. */
  constructor(clock: Pick<Clock, "now">, see: () => Promise<{ readonly found: Found; readonly count: number }>) {
    this.#clock = clock;
    this.#see = see;
  }

  async get(): Promise<Found> {
    // A look that began before this call may have missed the latest change.
    if (this.#running !== undefined) await this.#running;
    if (this.#last !== undefined && this.#clock.now() < this.#last.until) return this.#last.found;
    this.#running ??= this.#look().finally(() => (this.#running = undefined));
    return this.#running;
  }

  async #look(): Promise<Found> {
    const { found, count } = await this.#see();
    const rest = Math.max(0, count - FREE) * REST_MS;
    // What nobody may use again is not kept in memory.
    this.#last = rest === 0 ? undefined : { found, until: this.#clock.now() + rest };
    return found;
  }
}

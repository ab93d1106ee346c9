import type { Clock } from "../../base/index.ts";

/** A scan of thousands of items takes tens of milliseconds, so its result is reused for this long per item. */
const REUSE_MS_PER_ITEM = 0.1;
/** A scan of this many items is not reused. */
const FREE_ITEMS = 100;

/** A scan whose result concurrent callers share. */
export class SharedScan<Found> {
  readonly #clock: Pick<Clock, "now">;
  readonly #scan: () => Promise<{ readonly found: Found; readonly count: number }>;
  #running: Promise<Found> | undefined;
  #last: { readonly found: Found; readonly until: number } | undefined;

  /** `scan` also returns how many items it has read. */
  constructor(clock: Pick<Clock, "now">, scan: () => Promise<{ readonly found: Found; readonly count: number }>) {
    this.#clock = clock;
    this.#scan = scan;
  }

  async get(): Promise<Found> {
    // A scan that began before this call may have missed the latest change.
    if (this.#running !== undefined) await this.#running;
    if (this.#last !== undefined && this.#clock.now() < this.#last.until) return this.#last.found;
    this.#running ??= this.#run().finally(() => (this.#running = undefined));
    return this.#running;
  }

  async #run(): Promise<Found> {
    const { found, count } = await this.#scan();
    const reuseMs = Math.max(0, count - FREE_ITEMS) * REUSE_MS_PER_ITEM;
    // A result that will not be reused is not kept.
    this.#last = reuseMs === 0 ? undefined : { found, until: this.#clock.now() + reuseMs };
    return found;
  }
}

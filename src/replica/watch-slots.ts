import type { ReplicaLimits } from "./replica-options.ts";

type Limits = Pick<ReplicaLimits, "watchersMax" | "etcdWatchesMax">;

const DEFAULT_WATCHES_MAX = 100_000;

/** Counts and limits the watches of etcd's API, of which one stream may carry many. */
export class WatchSlots {
  readonly #limits: Limits;
  #count = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  get count(): number {
    return this.#count;
  }

  /** False: the limit is reached. */
  reserveWatch(): boolean {
    const { etcdWatchesMax = 0, watchersMax } = this.#limits;
    // Users of 0.4.0 raised `watchersMax` for these watches.
    if (this.#count >= (etcdWatchesMax || Math.max(DEFAULT_WATCHES_MAX, watchersMax))) return false;
    this.#count += 1;
    return true;
  }

  releaseWatch(): void {
    this.#count -= 1;
  }
}

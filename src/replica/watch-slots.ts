import type { ReplicaLimits } from "./replica-options.ts";

const DEFAULT_ETCD_WATCHES_MAX = 100_000;

/** The application of a watch. */
export interface WatchHolder {
  readonly key: string;
  readonly name: string;
}

/** Of all watches without ACLs, and of those that no token has begun. */
const NOBODY: WatchHolder = { key: "", name: "" };

interface Holding {
  readonly holder: WatchHolder;
  /** How to end each watch, oldest first. */
  readonly evictions: Set<() => void>;
}

/** One stream of etcd's API may carry many watches, so they have their own limit. */
export function etcdWatchesMaxOf({
  etcdWatchesMax = 0,
  watchersMax,
}: Pick<ReplicaLimits, "watchersMax" | "etcdWatchesMax">): number {
  // Users of 0.4.0 raised `watchersMax` for these watches.
  return etcdWatchesMax || Math.max(DEFAULT_ETCD_WATCHES_MAX, watchersMax);
}

/** Counts and limits watches. At the limit, a new one ends the oldest of the application that holds the most. */
export class WatchSlots {
  readonly #limit: () => number;
  readonly #holdings = new Map<string, Holding>();
  #count = 0;

  constructor(limit: () => number) {
    this.#limit = limit;
  }

  get count(): number {
    return this.#count;
  }

  get limit(): number {
    return this.#limit();
  }

  /** The applications with watches, and their numbers. */
  *holders(): Generator<readonly [WatchHolder, number]> {
    for (const { holder, evictions } of this.#holdings.values()) yield [holder, evictions.size];
  }

  admits(holder: WatchHolder = NOBODY): boolean {
    return this.#count < this.#limit() || this.#largerThan(holder) !== undefined;
  }

  /**
   * Returns a function that frees the slot, also after an eviction; undefined: the watch is rejected. `evict` must end
   * the watch, and be a function of its own.
   */
  take(evict: () => void, holder: WatchHolder = NOBODY): (() => void) | undefined {
    if (this.#count >= this.#limit()) {
      const largest = this.#largerThan(holder);
      const [oldest] = largest?.evictions ?? [];
      if (largest === undefined || oldest === undefined) return undefined;
      this.#free(largest, oldest);
      oldest();
    }
    const holding = this.#holdings.get(holder.key) ?? { holder, evictions: new Set() };
    if (holding.evictions.size === 0) this.#holdings.set(holder.key, holding);
    holding.evictions.add(evict);
    this.#count += 1;
    return () => this.#free(holding, evict);
  }

  /** The largest holder, if it keeps at least as many as this one gets. Otherwise two would evict each other in turn. */
  #largerThan({ key }: WatchHolder): Holding | undefined {
    let largest: Holding | undefined;
    let size = (this.#holdings.get(key)?.evictions.size ?? 0) + 1;
    for (const holding of this.#holdings.values())
      if (holding.evictions.size > size) {
        largest = holding;
        size = holding.evictions.size;
      }
    return largest;
  }

  #free({ holder, evictions }: Holding, evict: () => void): void {
    if (!evictions.delete(evict)) return;
    this.#count -= 1;
    if (evictions.size === 0) this.#holdings.delete(holder.key);
  }
}

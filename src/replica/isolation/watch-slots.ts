import type { Clock } from "../../base/index.ts";
import type { ReplicaLimits } from "../replica-options.ts";

const DEFAULT_ETCD_WATCHES_MAX = 100_000;
/** A peak lasts until the end of the next period, so for one to two of them. */
const PERIOD_MS = 60_000;
/** A blocking query that has returned is expected back within this time. Its slot is reserved for one to two such steps. */
const STEP_MS = 2000;
/** This many applications without a watch are remembered at least. */
const IDLE_MAX = 10_000;

/** The application of a watch. */
export interface WatchHolder {
  readonly key: string;
  readonly name: string;
}

/** Of all watches without ACLs, and of those that no token has begun. */
const NOBODY: WatchHolder = { key: "", name: "" };

/** An application whose watches were rejected since the slots last had room for all peaks. */
export interface RejectedHolder {
  readonly holder: WatchHolder;
  /** The watches that it holds. */
  readonly count: number;
  readonly rejectedCount: number;
}

interface Holding {
  readonly holder: WatchHolder;
  count: number;
  /** The highest count in this step. */
  stepPeak: number;
  /** The highest count in this step and the one before. */
  reserved: number;
  /** The highest count in this period. */
  periodPeak: number;
  /** The highest count in this period and the one before. */
  peak: number;
  rejectedCount: number;
}

/** One stream of etcd's API may carry many watches, so they have their own limit. */
export function etcdWatchesMaxOf({
  etcdWatchesMax = 0,
  watchersMax,
}: Pick<ReplicaLimits, "watchersMax" | "etcdWatchesMax">): number {
  // Operators may have raised `watchersMax` for these watches.
  return etcdWatchesMax || Math.max(DEFAULT_ETCD_WATCHES_MAX, watchersMax);
}

/**
 * Counts and limits watches. It never ends one, as a slow leak cannot be told from a large application. While the slots
 * are full, an application may hold an equal share or its *peak*, which is the most that it has held recently. So a
 * blocking query that returns gets its slot back. Shares leave the slots of queries that have just returned *reserved*.
 * One application holds at most the limit, and all together twice that, or less if the agent has no room for it.
 */
export class WatchSlots {
  readonly #limit: () => number;
  readonly #clock: Pick<Clock, "now">;
  readonly #room: () => number;
  readonly #holdings = new Map<string, Holding>();
  /** At each index, the number of applications that have reserved more slots than that. */
  readonly #reservedAbove: number[] = [];
  #count = 0;
  #reservedTotal = 0;
  #fullUntil = -Infinity;
  #step = 0;
  #period = 0;

  /** `room`: the total up to which shares may exceed the limit. */
  constructor(limit: () => number, clock: Pick<Clock, "now">, room: () => number = () => Infinity) {
    this.#limit = limit;
    this.#clock = clock;
    this.#room = room;
  }

  get count(): number {
    return this.#count;
  }

  get limit(): number {
    return this.#limit();
  }

  /** The applications with watches, and their numbers. */
  *holders(): Generator<readonly [WatchHolder, number]> {
    for (const { holder, count } of this.#holdings.values()) if (count > 0) yield [holder, count];
  }

  /** The application with the most rejections; undefined: none has any. */
  mostRejected(): RejectedHolder | undefined {
    this.#expirePeaks();
    let most: Holding | undefined;
    for (const holding of this.#holdings.values())
      if (holding.rejectedCount > (most?.rejectedCount ?? 0)) most = holding;
    return most;
  }

  /** Decides on a new watch without taking its slot. False: it is rejected, and counted as such. */
  admit(holder: WatchHolder = NOBODY): boolean {
    this.#expirePeaks();
    if (this.#hasRoomFor(this.#holdings.get(holder.key))) return true;
    const holding = this.#holdingOf(holder);
    holding.rejectedCount += 1;
    this.#forgetIfTooMany(holding);
    return false;
  }

  /** Returns a function that frees the slot; undefined: the watch is rejected. */
  take(holder: WatchHolder = NOBODY): (() => void) | undefined {
    if (!this.admit(holder)) return undefined;
    const holding = this.#holdingOf(holder);
    this.#count += 1;
    holding.count += 1;
    holding.periodPeak = Math.max(holding.periodPeak, holding.count);
    holding.peak = Math.max(holding.peak, holding.count);
    holding.stepPeak = Math.max(holding.stepPeak, holding.count);
    if (holding.count > holding.reserved) this.#reserve(holding, holding.count);
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#expirePeaks();
      // The slots stay full for a step, so that a leak does not take those of queries that have just returned.
      if (this.#count >= this.#limit()) this.#fullUntil = this.#clock.now() + STEP_MS;
      this.#count -= 1;
      holding.count -= 1;
      this.#forgetIfTooMany(holding);
    };
  }

  #hasRoomFor({ count, peak }: Pick<Holding, "count" | "peak"> = { count: 0, peak: 0 }): boolean {
    const limit = this.#limit();
    if (this.#count < limit && this.#clock.now() >= this.#fullUntil) return true;
    const totalMax = Math.max(limit, Math.min(2 * limit, this.#room()));
    if (this.#count >= totalMax || count >= limit) return false;
    if (count < peak) return true;
    // It shares the limit with the applications that are larger, and with at least one.
    const equalShare = limit / (1 + Math.max(1, this.#reservedAbove[count] ?? 0));
    // It leaves half as many slots as it holds, so that several leaks do not starve the next application.
    return count < equalShare && count / 2 < totalMax - this.#reservedTotal;
  }

  #holdingOf(holder: WatchHolder): Holding {
    let holding = this.#holdings.get(holder.key);
    if (holding === undefined) {
      holding = { holder, count: 0, stepPeak: 0, reserved: 0, periodPeak: 0, peak: 0, rejectedCount: 0 };
      this.#holdings.set(holder.key, holding);
    }
    return holding;
  }

  #forgetIfTooMany(holding: Holding): void {
    if (holding.count > 0 || this.#holdings.size <= 2 * this.#limit() + IDLE_MAX) return;
    this.#reserve(holding, 0);
    this.#holdings.delete(holding.holder.key);
  }

  /** Must run before each change of a count. It visits the applications only once in a step. */
  #expirePeaks(): void {
    const step = Math.floor(this.#clock.now() / STEP_MS);
    if (step === this.#step) return;
    for (const holding of this.#holdings.values()) {
      this.#reserve(holding, step === this.#step + 1 ? holding.stepPeak : holding.count);
      holding.stepPeak = holding.count;
    }
    this.#step = step;
    const period = Math.floor((step * STEP_MS) / PERIOD_MS);
    if (period === this.#period) return;
    let peakTotal = 0;
    for (const holding of this.#holdings.values()) {
      holding.peak = period === this.#period + 1 ? holding.periodPeak : holding.count;
      holding.periodPeak = holding.count;
      if (holding.peak === 0) this.#holdings.delete(holding.holder.key);
      peakTotal += holding.peak;
    }
    this.#period = period;
    if (peakTotal < this.#limit()) for (const holding of this.#holdings.values()) holding.rejectedCount = 0;
  }

  #reserve(holding: Holding, reserved: number): void {
    const change = reserved - holding.reserved;
    for (let index = Math.min(reserved, holding.reserved); index < Math.max(reserved, holding.reserved); index += 1)
      this.#reservedAbove[index] = (this.#reservedAbove[index] ?? 0) + Math.sign(change);
    this.#reservedTotal += change;
    holding.reserved = reserved;
  }
}

import { TurnQueue, type Clock } from "../../base/index.ts";
import type { ReadFailure } from "../outcome.ts";
import type { ReplicaLimits } from "../replica-options.ts";
import { WatchSlots, type WatchHolder } from "../isolation/watch-slots.ts";

export interface WaitOptions {
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal | undefined;
  /** The application whose slot it takes. `has-slot`: it takes none, as its stream holds one or the wait is short. */
  readonly holder?: WatchHolder | "has-slot" | undefined;
  /** It waits for a change of the state, and may end without one. */
  readonly isForChange?: boolean;
  /**
   * Arranges that `end` is called when the wait is over, and returns a function that cancels this. Must not call `end`
   * itself.
   */
  readonly arm: (end: (failure?: ReadFailure) => void) => () => void;
}

/**
 * The blocking queries and other reads that are waiting. Their number is limited, and all end when this node may no
 * longer serve reads.
 */
export class BlockingQueries {
  readonly slots: WatchSlots;
  readonly #queue: TurnQueue;
  /** With `isForChange`. */
  readonly #ends = new Map<(failure?: ReadFailure) => void, boolean>();

  constructor(limits: Pick<ReplicaLimits, "watchersMax">, clock: Pick<Clock, "now" | "defer">, room?: () => number) {
    this.slots = new WatchSlots(() => limits.watchersMax, clock, room);
    // One change can wake thousands of reads. Each responds after its task has returned, so their time is unknown here.
    this.#queue = new TurnQueue(clock, { tasksMax: 32 });
  }

  get count(): number {
    return this.slots.count;
  }

  /** Waits until `end` is called, the client disconnects, or this node stops. Undefined: no failure. */
  async wait({ signal, arm, holder, isForChange = false }: WaitOptions): Promise<ReadFailure | undefined> {
    if (signal?.aborted === true) return undefined;
    return new Promise((resolve) => {
      const end = (failure?: ReadFailure): void => {
        if (!this.#ends.delete(end)) return;
        free?.();
        disarm();
        signal?.removeEventListener("abort", leave);
        this.#queue.run(() => resolve(failure));
      };
      const free = holder === "has-slot" ? undefined : this.slots.take(holder);
      if (free === undefined && holder !== "has-slot") return resolve(tooManyWatchers(holder));
      const leave = (): void => end();
      this.#ends.set(end, isForChange);
      const disarm = arm(end);
      signal?.addEventListener("abort", leave);
    });
  }

  endAll(failure: ReadFailure): void {
    for (const end of Array.from(this.#ends.keys())) end(failure);
  }

  /** Ends the waits for a change as if their time were up. */
  endWaitsForChanges(): void {
    for (const [end, isForChange] of Array.from(this.#ends)) if (isForChange) end();
  }
}

export function tooManyWatchers(holder: WatchHolder | undefined): ReadFailure {
  return { kind: "too-many-watchers", application: holder?.name };
}

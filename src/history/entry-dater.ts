import type { FollowedEntry } from "../fsm/index.ts";
import type { DatedEntry } from "./batch.ts";
import { CLOCK_TOLERANCE_MS } from "./timeline.ts";

/** What a server knows about the current time. */
export interface CurrentTime {
  /** Ms since 1970. */
  readonly wall: () => number;
  /** Whether the entry that is being applied was written just now: this server is not replaying or catching up. */
  readonly isLive: () => boolean;
}

/**
 * Determines when each entry was written. An entry carries cluster time, which stands still while there is no leader,
 * so each leader writes its offset to the time of day. Entries before that, and all below cluster version 3, have only
 * this server's clock, which is right for live entries and an upper bound for others.
 */
export class EntryDater {
  readonly #present: CurrentTime;
  /** The time of day at which cluster time was 0; undefined: not known for this term. */
  #offset: number | undefined;
  /** The time of the newest entry that has an exact one. */
  #latest: number;

  constructor(present: CurrentTime, latest: number) {
    this.#present = present;
    this.#latest = latest;
  }

  /** Must be called for every entry, in order. */
  follow({ isTermStart, timeOfDay }: FollowedEntry): void {
    if (isTermStart || timeOfDay !== undefined) this.#offset = timeOfDay;
  }

  /** A snapshot replaced the state, which has this offset. */
  restart(offset: number | undefined): void {
    this.#offset = offset;
  }

  date({ index, by, subject, clusterTime }: FollowedEntry): DatedEntry {
    if (this.#offset !== undefined) {
      this.#latest = clusterTime + this.#offset;
      return { index, time: this.#latest, dating: "exact", by, subject };
    }
    const wall = Math.floor(this.#present.wall());
    if (wall < this.#latest - CLOCK_TOLERANCE_MS) return { index, time: this.#latest, dating: "after", by, subject };
    const time = Math.max(wall, this.#latest);
    if (!this.#present.isLive()) return { index, time, dating: "before", by, subject };
    this.#latest = time;
    return { index, time, dating: "exact", by, subject };
  }

  /**
   * The time of an earlier entry of this term, now that its offset is known. Undefined if the clock was set back: only
   * the entry with the offset may go back in time, because `Timeline` looks for such steps there.
   */
  lateTimeOf(clusterTime: number): number | undefined {
    const time = clusterTime + (this.#offset ?? -Infinity);
    return time >= this.#latest - CLOCK_TOLERANCE_MS ? time : undefined;
  }
}

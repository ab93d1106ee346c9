import { repeat, type Clock } from "../../base/index.ts";
import { perServer } from "./per-server.ts";

const TICK_MS = 1000;
/** What each stream may always queue. */
const OWN_BYTES = 64 * 1024;
/** What one stream may queue while all together stay within `SHARED_BYTES`. */
const BURST_BYTES = 4 * 1024 * 1024;
const SHARED_BYTES = 32 * 1024 * 1024;
/** A response is queued whole, so the sum can exceed `SHARED_BYTES`. Above this, stalled streams are ended. */
const TOTAL_BYTES_MAX = 128 * 1024 * 1024;

/** What all response streams of a server share: one memory budget, and one timer. */
export class OpenStreams {
  /** Of all responses that wait for their clients. */
  queuedBytes = 0;
  readonly #clock: Clock;
  readonly #ticks = new Set<() => void>();
  #stopTicking: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isOverBudget(): boolean {
    return this.queuedBytes > TOTAL_BYTES_MAX;
  }

  /** Whether a stream that has queued so many bytes may queue another response. */
  hasRoom(ownBytes: number): boolean {
    return ownBytes < OWN_BYTES || (ownBytes < BURST_BYTES && this.queuedBytes < SHARED_BYTES);
  }

  /** Calls `tick` every second, until the returned function is called. */
  add(tick: () => void): () => void {
    this.#ticks.add(tick);
    this.#stopTicking ??= repeat(this.#clock, TICK_MS, () => {
      for (const one of this.#ticks) one();
    });
    return () => {
      this.#ticks.delete(tick);
      if (this.#ticks.size > 0) return;
      this.#stopTicking?.();
      this.#stopTicking = undefined;
    };
  }
}

export const openStreamsOf = perServer(({ clock }) => new OpenStreams(clock));

import type { Clock } from "../../base/index.ts";

/** A probe lasts for this many of the smallest windows. */
const WINDOW_COUNT = 3;
const SYNCS_MAX = 16;
/** A slow server stores this much. On a faster one `syncMs` is too low, which leaves the window to `shortestMs`. */
const BYTES_PER_MS = 50_000;
/** It is repeated after `msMin`, or after this multiple of the shortest write. */
const INTERVAL = { factor: 50, msMin: 2000 };

/**
 * Measures how long writes take without a queue, for which all lanes shrink to their smallest window. They share one
 * probe, as each would otherwise take the other's queue for a slow disk.
 */
export class LatencyProbe {
  /** The shortest write since the last probe began. A minimum hardly depends on how busy the servers are. */
  shortestMs = 0;
  /** The median sync of the log in the last probe. It shows a disk whose syncs are only sometimes quick. */
  syncMs = 0;
  readonly #clock: Pick<Clock, "now">;
  #syncs: number[] = [];
  #windowsLeft = 0;
  #beganAt = -Infinity;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  get isRunning(): boolean {
    return this.#windowsLeft > 0;
  }

  beginIfDue(): void {
    const now = this.#clock.now();
    if (now - this.#beganAt <= Math.max(INTERVAL.msMin, INTERVAL.factor * this.shortestMs)) return;
    this.#beganAt = now;
    this.#windowsLeft = WINDOW_COUNT;
    this.#syncs = [];
    this.shortestMs = Infinity;
  }

  onPersist({ durationMs, bytes }: { readonly durationMs: number; readonly bytes: number }): void {
    if (this.isRunning && this.#syncs.length < SYNCS_MAX) this.#syncs.push(durationMs - bytes / BYTES_PER_MS);
  }

  /** `windowShare`: how much of its lane's smallest window the write has taken. */
  onWritten(enteredAt: number, durationMs: number, windowShare: number): void {
    if (enteredAt < this.#beganAt) return;
    this.shortestMs = Math.min(this.shortestMs, durationMs);
    if (!this.isRunning) return;
    this.#windowsLeft -= windowShare;
    this.syncMs = this.#syncs.toSorted((a, b) => a - b)[this.#syncs.length >> 1] ?? 0;
  }
}

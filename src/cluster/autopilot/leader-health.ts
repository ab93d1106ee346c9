import { closeSync, openSync } from "node:fs";
import { codeOf } from "../../base/index.ts";
import type { LeaderProblem } from "./plan-types.ts";

/** Older samples are ignored. */
const WINDOW_MS = 10_000;
const SAMPLES_MIN = 6;
const SAMPLES_MAX = 1_000;
/** A higher median is unhealthy. It is half of the default election timeout. */
const DISK_MS_MAX = 500;
const LOOP_MS_MAX = 400;
/** How long file descriptors may be exhausted: clients disconnect, so it is often brief. */
const EXHAUSTED_MS_MAX = 5_000;

interface Sample {
  readonly at: number;
  readonly ms: number;
}

/**
 * Judges whether this process is fit to be the leader, by its disk latency, event loop delay and free file descriptors.
 */
export class LeaderHealth {
  readonly #writes: Sample[] = [];
  readonly #delays: Sample[] = [];
  #exhaustedSince: number | undefined;

  onWrite(at: number, ms: number): void {
    keep(this.#writes, { at, ms });
  }

  /** A timer of the event loop was late by `ms`. */
  onDelay(at: number, ms: number): void {
    keep(this.#delays, { at, ms });
  }

  /**
   * Without a free file descriptor, new connections fail while the present ones work, so the followers notice nothing.
   */
  onDescriptors(at: number, isOneFree: boolean): void {
    if (isOneFree) this.#exhaustedSince = undefined;
    else this.#exhaustedSince ??= at;
  }

  /** Why this process should transfer leadership; undefined: it is healthy. */
  trouble(now: number): LeaderProblem | undefined {
    if (this.#exhaustedSince !== undefined && now - this.#exhaustedSince > EXHAUSTED_MS_MAX) {
      return { reason: "it accepts no connections, as it has reached its open file limit" };
    }
    // A successor must be faster by more than chance, or it would only hand over again.
    const disk = median(this.#writes, now);
    if (disk > DISK_MS_MAX)
      return {
        reason: `its disk takes ${Math.round(disk)} ms for a write`,
        storeMsMax: Math.max(DISK_MS_MAX / 2, disk / 4),
      };
    const loop = median(this.#delays, now);
    if (loop <= LOOP_MS_MAX) return undefined;
    return { reason: `its event loop is ${Math.round(loop)} ms late`, responseMsMax: loop / 2 };
  }
}

export function isDescriptorFree(): boolean {
  try {
    closeSync(openSync("/dev/null", "r"));
    return true;
  } catch (cause) {
    return !["EMFILE", "ENFILE"].includes(codeOf(cause));
  }
}

/** Called for every disk write, so old samples are filtered only in `median`, which is rarely needed. */
function keep(samples: Sample[], sample: Sample): void {
  if (samples.length === SAMPLES_MAX) samples.splice(0, SAMPLES_MAX / 2);
  samples.push(sample);
}

/** 0: there are too few samples. */
function median(samples: readonly Sample[], now: number): number {
  const recent = samples.filter(({ at }) => at > now - WINDOW_MS).map(({ ms }) => ms);
  // Very slow writes give few samples, but they fill most of the time.
  const isBusy = recent.length > 1 && recent.reduce((sum, ms) => sum + ms, 0) >= WINDOW_MS / 2;
  if (recent.length < SAMPLES_MIN && !isBusy) return 0;
  return recent.toSorted((a, b) => a - b)[Math.floor(recent.length / 2)] ?? 0;
}

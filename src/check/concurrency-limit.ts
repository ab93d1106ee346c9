import { readFileSync } from "node:fs";

const AT_ONCE_MAX = 4000;
/** Each run needs a file descriptor. The rest is kept for clients and other servers. */
const SHARE_OF_FILES = 1 / 2;
/** The share for checks whose last run timed out. The rest is reserved for responsive ones. */
const SHARE_OF_TIMED_OUT = 3 / 4;

/**
 * Limits how many checks run at once. Checks that hang have a limit of their own, so that a failed rack does not delay
 * other checks.
 */
export class ConcurrencyLimit {
  readonly #max: number;
  #all = 0;
  #timedOut = 0;

  /** `filesMax`: the open file limit of this process. */
  constructor(filesMax = openFilesMax()) {
    this.#max = Math.min(AT_ONCE_MAX, filesMax * SHARE_OF_FILES);
  }

  /** Whether no check is running. */
  get isUnused(): boolean {
    return this.#all === 0;
  }

  /** Whether a check may run now. If so, call `release` when it ends. `hasTimedOut`: its last run timed out. */
  take(hasTimedOut: boolean): boolean {
    if (this.#all >= this.#max || (hasTimedOut && this.#timedOut >= this.#max * SHARE_OF_TIMED_OUT)) return false;
    this.#all += 1;
    if (hasTimedOut) this.#timedOut += 1;
    return true;
  }

  /** `hasTimedOut` must be the same as in `take`. */
  release(hasTimedOut: boolean): void {
    this.#all -= 1;
    if (hasTimedOut) this.#timedOut -= 1;
  }
}

export function openFilesMax(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity);
  } catch {
    // Only Linux has this file.
    return Infinity;
  }
}

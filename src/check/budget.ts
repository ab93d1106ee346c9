import { readFileSync } from "node:fs";

const AT_ONCE_MAX = 4000;
/** Each run needs a file descriptor. The rest is kept for clients and other servers. */
const SHARE_OF_FILES = 1 / 2;
/** The share for checks whose last run timed out. The rest is reserved for responsive ones. */
const SHARE_OF_SILENT = 3 / 4;

/**
 * Limits how many checks run at once. Checks that hang have a limit of their own, so that a failed rack does not delay
 * other checks.
 */
export class Budget {
  readonly #max: number;
  #all = 0;
  #silent = 0;

  /** `filesMax`: the open file limit of this process. */
  constructor(filesMax = openFilesMax()) {
    this.#max = Math.min(AT_ONCE_MAX, filesMax * SHARE_OF_FILES);
  }

  /** Whether a check may run now. If so, call `release` when it ends. `hasTimedOut`: its last run timed out. */
  take(isSilent: boolean): boolean {
    if (this.#all >= this.#max || (isSilent && this.#silent >= this.#max * SHARE_OF_SILENT)) return false;
    this.#all += 1;
    if (isSilent) this.#silent += 1;
    return true;
  }

  /** `isSilent` must be the same as in `take`. */
  release(isSilent: boolean): void {
    this.#all -= 1;
    if (isSilent) this.#silent -= 1;
  }
}

function openFilesMax(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity);
  } catch {
    // Only Linux has this file.
    return Infinity;
  }
}

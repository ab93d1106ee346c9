import { repeat, type Clock } from "../../base/index.ts";

const POLL_MS = 200;
const REPEAT_MS = 60_000;

/** A persistent problem of this node. */
export interface Condition {
  readonly isActive: () => boolean;
  /** A condition that ends sooner is not logged. */
  readonly delayMs?: number;
  readonly log: () => void;
  /** Logs the end of a condition that was logged. */
  readonly logEnd?: () => void;
}

/** Logs a condition when it begins, and each minute while it lasts. Returns a function that stops this. */
export function logCondition(clock: Clock, { isActive, delayMs = 0, log, logEnd }: Condition): () => void {
  let since: number | undefined;
  let loggedAt: number | undefined;
  return repeat(clock, POLL_MS, () => {
    const now = clock.now();
    if (!isActive()) {
      if (loggedAt !== undefined) logEnd?.();
      [since, loggedAt] = [undefined, undefined];
      return;
    }
    since ??= now;
    if (now - since < delayMs || (loggedAt !== undefined && now - loggedAt < REPEAT_MS)) return;
    loggedAt = now;
    log();
  });
}

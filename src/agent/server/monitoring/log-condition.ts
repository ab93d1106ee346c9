import { repeat, type Clock } from "../../../base/index.ts";

const POLL_MS = 200;

/** A persistent problem of a part that runs without the table of problems. */
export interface Condition {
  readonly isActive: () => boolean;
  readonly log: () => void;
  readonly logEnd: () => void;
}

/** Logs a condition when it begins, and when it ends. Returns a function that stops this. */
export function logCondition(clock: Clock, { isActive, log, logEnd }: Condition): () => void {
  let wasActive = false;
  return repeat(clock, POLL_MS, () => {
    if (isActive() === wasActive) return;
    wasActive = !wasActive;
    (wasActive ? log : logEnd)();
  });
}

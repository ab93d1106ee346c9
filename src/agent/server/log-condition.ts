import { repeat, type Clock } from "../../base/index.ts";

const LOOK_MS = 200;
const REPEAT_MS = 60_000;

/** A persistent problem of this node. */
export interface Condition {
  readonly isThere: () => boolean;
  /** A condition that ends sooner is not logged. */
  readonly patienceMs?: number;
  readonly say: () => void;
  /** Logs the end of a condition that was logged. */
  readonly sayEnd?: () => void;
}

/** Logs a condition when it begins, and each minute while it lasts. Returns a function that stops this. */
export function logCondition(clock: Clock, { isThere, patienceMs = 0, say, sayEnd }: Condition): () => void {
  let since: number | undefined;
  let saidAt: number | undefined;
  return repeat(clock, LOOK_MS, () => {
    const now = clock.now();
    if (!isThere()) {
      if (saidAt !== undefined) sayEnd?.();
      [since, saidAt] = [undefined, undefined];
      return;
    }
    since ??= now;
    if (now - since < patienceMs || (saidAt !== undefined && now - saidAt < REPEAT_MS)) return;
    saidAt = now;
    say();
  });
}

import type { ChangeSignal } from "./change-signal.ts";
import type { Clock, Timer } from "./clock.ts";

/** Sleeping work is still called this often, so a change that nobody reports delays it, and never stops it. */
export const SLEEP_MS_MAX = 10_000;

/** When periodic work may skip its calls. */
export interface Sleep {
  /** Must report every change that can give the work something to do. */
  readonly changes: ChangeSignal;
  /** Whether further calls would do nothing. It is asked only after a call since whose start nothing has changed. */
  readonly isIdle: () => boolean;
  /** The time at which idle work has something to do again. Missing: only a change gives it any. */
  readonly until?: () => number;
}

/**
 * Calls `look` again and again, and rests between the end of one call and the next. `lateMs` is the delay of the call:
 * a large one means that this process stood still. Returns a function that ends it.
 *
 * With `sleep`, the calls that would do nothing are skipped. The others keep their times.
 */
export function repeat(
  clock: Clock,
  restMs: number | (() => number),
  look: (lateMs: number) => Promise<unknown> | void,
  sleep?: Sleep,
): () => void {
  let isOver = false;
  let timer: Timer | undefined;
  let waking: Timer | undefined;
  let seenCount: number | undefined;
  const lookAt = (due: number): void => {
    timer = clock.at(due, () => {
      if (isOver) return;
      waking?.cancel();
      seenCount = sleep?.changes.count;
      const done = look(clock.now() - due);
      if (done === undefined) rest();
      else void done.finally(rest);
    });
  };
  const rest = (): void => {
    if (isOver) return;
    const periodMs = typeof restMs === "number" ? restMs : restMs();
    const now = clock.now();
    const firstCallFrom = (time: number): number => {
      const exact = now + periodMs * Math.max(1, Math.ceil((time - now) / periodMs));
      return clock.sharedTick?.(exact, periodMs) ?? exact;
    };
    if (sleep === undefined || sleep.changes.count !== seenCount || !sleep.isIdle()) return lookAt(firstCallFrom(now));
    const due = firstCallFrom(Math.min(sleep.until?.() ?? Infinity, now + SLEEP_MS_MAX));
    lookAt(due);
    waking = sleep.changes.onNext(() => {
      timer?.cancel();
      lookAt(Math.min(due, firstCallFrom(clock.now())));
    });
  };
  rest();
  return () => {
    isOver = true;
    timer?.cancel();
    waking?.cancel();
  };
}

/** Like `clock.at`, but a task that is due runs at the end of this turn, since even the shortest timer takes a millisecond. */
export function whenDue(clock: Clock, at: number, task: () => void): Timer {
  if (at > clock.now()) return clock.at(at, task);
  let isCancelled = false;
  clock.defer(() => (isCancelled ? undefined : task()));
  return { cancel: () => void (isCancelled = true) };
}

/** Resolves after this time. */
export async function pause(clock: Clock, ms: number): Promise<void> {
  // oxlint-disable-next-line no-restricted-globals -- the pure modules, which may not wait, do not call this
  return new Promise((resolve) => void clock.at(clock.now() + ms, resolve));
}

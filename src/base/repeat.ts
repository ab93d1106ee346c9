import type { Clock, Timer } from "./clock.ts";

/**
 * Calls `look` again and again, and rests between the end of one call and the next. `lateMs` is the delay of the call:
 * a large one means that this process stood still. Returns a function that ends it.
 */
export function repeat(
  clock: Clock,
  restMs: number | (() => number),
  look: (lateMs: number) => Promise<unknown> | void,
): () => void {
  let isOver = false;
  const rest = (): void => {
    if (isOver) return;
    const periodMs = typeof restMs === "number" ? restMs : restMs();
    const exact = clock.now() + periodMs;
    const due = clock.sharedTick?.(exact, periodMs) ?? exact;
    timer = clock.at(due, () => {
      if (isOver) return;
      const done = look(clock.now() - due);
      if (done === undefined) rest();
      else void done.finally(rest);
    });
  };
  let timer: ReturnType<Clock["at"]> | undefined;
  rest();
  return () => {
    isOver = true;
    timer?.cancel();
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

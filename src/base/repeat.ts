import type { Clock } from "./clock.ts";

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

/** Resolves after this time. */
export async function pause(clock: Clock, ms: number): Promise<void> {
  // oxlint-disable-next-line no-restricted-globals -- the pure modules, which may not wait, do not call this
  return new Promise((resolve) => void clock.at(clock.now() + ms, resolve));
}

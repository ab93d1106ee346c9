import type { Clock } from "./clock.ts";

/** Work in steps of about a millisecond or less. It is not done before its last step. */
export type Steps = Generator<undefined, void, undefined>;

/** Time for steps in one go, in ms. A leader must never be silent for long. */
export const GO_MS = 5;

/** Runs all steps at once. */
export function runAll<Result>(steps: Iterator<unknown, Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Runs the steps, and lets other work of this thread run in between. `done` gets the exception of a step that failed.
 */
export function runSlowly(steps: Steps, clock: Pick<Clock, "now" | "defer">, done: (failure?: unknown) => void): void {
  const go = (): void => {
    const until = clock.now() + GO_MS;
    try {
      while (steps.next().done !== true) if (clock.now() >= until) return clock.defer(go);
    } catch (cause) {
      return done(cause);
    }
    done();
  };
  go();
}

/** Adds the names, one in each step. */
export function* addInSteps(names: Iterable<string>, into: Set<string>): Steps {
  for (const name of names) {
    into.add(name);
    yield;
  }
}

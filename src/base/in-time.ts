// oxlint-disable no-restricted-globals -- the pure modules, which may not wait, do not call this
import type { Clock } from "./clock.ts";

/** The result of `work`, or `late` if there is none by `endsAt`. */
export async function inTime<T>(clock: Pick<Clock, "at">, endsAt: number, work: Promise<T>, late: T): Promise<T> {
  const { promise, resolve } = Promise.withResolvers<T>();
  const timer = clock.at(endsAt, () => resolve(late));
  return Promise.race([work, promise]).finally(() => timer.cancel());
}

import { GO_MS, type Clock } from "../base/index.ts";

/** For a long loop: await the result in each round, and other work of this thread runs in between. */
export function pacer(clock: Pick<Clock, "now" | "defer">): () => Promise<void> {
  let until = clock.now() + GO_MS;
  return async () => {
    if (clock.now() < until) return;
    await new Promise<void>((resolve) => clock.defer(resolve));
    until = clock.now() + GO_MS;
  };
}

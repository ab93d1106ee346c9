import { expect, test } from "bun:test";
import { shutDown } from "./shutdown.ts";
import { createManualClock } from "./testing/manual-clock.ts";

/** When the connections are closed, if another node leads from `handedOverAt` on. */
function closedAt(handedOverAt: number, deadline: number): number | undefined {
  const clock = createManualClock();
  const start = clock.now();
  let at;
  const steps = {
    clock,
    isDrained: () => true,
    handOver: () => undefined,
    hasHandedOver: () => clock.now() - start >= handedOverAt,
    leadershipLostAt: () => start + handedOverAt,
    isPersisted: () => true,
    close: () => (at = clock.now() - start),
  };
  shutDown(steps, start + deadline, () => undefined);
  for (let ms = 0; ms < 1000; ms += 1) clock.advance(1);
  return at;
}

test("a former leader stays reachable for the writes that followers still forward, until the deadline at most", () => {
  expect([closedAt(-Infinity, 900), closedAt(-50, 900), closedAt(100, 900), closedAt(100, 200)]).toEqual([
    5, 200, 350, 200,
  ]);
});

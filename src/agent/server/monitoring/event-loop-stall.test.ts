import { expect, test } from "bun:test";
import { logEventLoopStalls } from "./event-loop-stall.ts";

test("an event loop stall longer than the leader lease is logged, at most once a minute", () => {
  let now = 0;
  let due = (): void => undefined;
  const clock = {
    now: () => now,
    at: (_: number, task: () => void) => {
      due = task;
      return { cancel: () => undefined };
    },
  };
  const said: unknown[] = [];
  logEventLoopStalls({ clock, logger: { info: (_, fields) => void said.push(fields?.["ms"]) }, leaseMs: 500 });
  const pass = (ms: number): void => {
    now += ms;
    due();
  };
  pass(100);
  pass(600);
  expect(said).toEqual([]);
  pass(1100);
  pass(2100);
  expect(said).toEqual([1000]);
  pass(60_100);
  expect(said).toEqual([1000, 60_000]);
});

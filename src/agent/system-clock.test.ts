import { expect, test } from "bun:test";
import { createSystemClock } from "./system-clock.ts";

test("a deferred task waits for the event loop, so that long work in steps does not block it", async () => {
  const order: string[] = [];
  setImmediate(() => order.push("event loop"));
  await new Promise<void>((resolve) => createSystemClock().defer(resolve));
  order.push("task");
  expect(order).toEqual(["event loop", "task"]);
});

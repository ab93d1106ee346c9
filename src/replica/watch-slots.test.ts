import { expect, test } from "bun:test";
import { WatchSlots } from "./watch-slots.ts";

test.each([
  [0, 10, 100_000],
  [0, 150_000, 150_000],
  [5, 150_000, 5],
])("a limit of %d with %d blocking queries admits %d watches", (etcdWatchesMax, watchersMax, expected) => {
  const slots = new WatchSlots({ etcdWatchesMax, watchersMax });
  for (let at = 0; at <= expected; at += 1) slots.reserveWatch();
  expect(slots.count).toBe(expected);
});

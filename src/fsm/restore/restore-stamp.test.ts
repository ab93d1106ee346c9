import { expect, test } from "bun:test";
import { isStampOvertaken, restoreStamp } from "./restore-stamp.ts";

const [lowest, highest] = [restoreStamp(100, () => 0), restoreStamp(100, (limit) => limit - 1)];

test("writes during a restore do not overtake its stamp", () => {
  expect(isStampOvertaken(lowest, 100 + 500_000_000)).toBe(false);
});

test("another restore from the same state overtakes any stamp", () => {
  expect(isStampOvertaken(highest, lowest)).toBe(true);
});

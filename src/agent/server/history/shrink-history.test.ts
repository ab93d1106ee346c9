import { expect, test } from "bun:test";
import { shouldShrink } from "./shrink-history.ts";

const MINUTE = 60_000;

test.each([
  ["Konsul's own files fill the disk", { own: 950, history: 10 }, 50, 0, true],
  ["other files have just filled it", { own: 500, history: 400 }, 50, 4 * MINUTE, false],
  ["other files keep it full", { own: 500, history: 400 }, 50, 5 * MINUTE, true],
  ["the history is too small to make room", { own: 500, history: 10 }, 50, 60 * MINUTE, false],
  ["only the log's disk is full", { own: 1000, history: 1000 }, -50, 60 * MINUTE, false],
])("the history is deleted only to make room: %s", (...[, use, missingBytes, fullMs, isDeleted]) => {
  expect(shouldShrink({ used: 1000, free: 0, ...use }, missingBytes, fullMs)).toBe(isDeleted);
});

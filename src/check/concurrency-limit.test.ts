import { expect, test } from "bun:test";
import { ConcurrencyLimit } from "./concurrency-limit.ts";

test("ConcurrencyLimit uses half of the open file limit, and reserves a share for responsive checks", () => {
  const budget = new ConcurrencyLimit(800);
  const taken = (hasTimedOut: boolean) =>
    Array.from({ length: 1000 }, () => budget.take(hasTimedOut)).filter(Boolean).length;
  expect([taken(true), taken(false)]).toEqual([300, 100]);
  budget.release(true);
  expect([taken(true), taken(false)]).toEqual([1, 0]);
});

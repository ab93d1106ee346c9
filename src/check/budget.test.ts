import { expect, test } from "bun:test";
import { Budget } from "./budget.ts";

test("ConcurrencyLimit uses half of the open file limit, and reserves a share for responsive checks", () => {
  const budget = new Budget(800);
  const taken = (isSilent: boolean) => Array.from({ length: 1000 }, () => budget.take(isSilent)).filter(Boolean).length;
  expect([taken(true), taken(false)]).toEqual([300, 100]);
  budget.release(true);
  expect([taken(true), taken(false)]).toEqual([1, 0]);
});

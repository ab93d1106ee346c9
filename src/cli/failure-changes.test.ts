import { expect, test } from "bun:test";
import { changedKeyLines } from "./cluster/problems.ts";
import { isSafeToUndo, rangeBefore } from "./failure-changes.ts";

const at = (time) => `2026-05-01T${time}:00.000Z`;
const instance = (status, time, name = "http") => ({ status, since: at(time), checks: [{ name, status }] });

test("the range covers the latest failures, and no old one, warning, maintenance or lost node", () => {
  const returning = { ...instance("critical", "13:00"), day: [["maintenance", 0, null]] };
  const lost = instance("critical", "13:00", "serfHealth");
  lost.checks.push({ name: "http", status: "warning" });
  const others = [returning, instance("maintenance", "13:00"), lost];
  const failing = ["08:00", "12:00", "12:10"].map((time) => instance("critical", time));
  const warning = instance("warning", "13:00");
  expect(rangeBefore(others)).toBeUndefined();
  expect(rangeBefore([...others, warning])).toEqual({ since: at("12:30"), first: at("13:00"), until: at("13:00") });
  expect(rangeBefore([...others, warning, ...failing])).toEqual({
    since: at("11:30"),
    first: at("12:00"),
    until: at("12:10"),
  });
});

test.each([
  ["an edit before the failures", { time: at("11:59") }, 2, true],
  ["the only change, between two failures", { time: at("12:05") }, 1, true],
  ["a second edit after the first failure", { time: at("12:05") }, 2, false],
  ["a creation after a deletion", { time: at("11:59"), was: null }, 2, false],
  ["a key that has changed since", { time: at("11:59"), is_latest: false }, 1, false],
])("an undo is offered for %s: %j, %d changes, %p", (_, fields, count, isOffered) => {
  const range = { since: at("11:30"), first: at("12:00"), until: at("12:10") };
  expect(isSafeToUndo({ last: { was: "80", is_latest: true, ...fields }, count }, range)).toBe(isOffered);
});

test.each([
  [["80", "9o", "80"], false],
  [[null, "80", "9o", "8o", "80"], false],
  [["80", "81", "8o", "81"], false],
  [["", "", ""], true],
  // The excerpts of a line that is added and removed again.
  [["", "typo", ""], false],
  // Those of white space that is added and removed again.
  [["80", "80", "80"], false],
  [[null, "80", "9o"], true],
])("an undo is offered for the values %j: %p", (values, isOffered) => {
  const range = { since: at("11:30"), first: at("12:00"), until: at("12:00") };
  const change = { key: "port", time: at("11:59"), is_latest: true };
  const changes = values.slice(1).map((now, index) => ({ ...change, index, was: values[index], now }));
  const lines = changedKeyLines(changes, Boolean, false, (changed) => [String(isSafeToUndo(changed, range))]);
  expect(lines).toEqual([String(isOffered)]);
});

import { expect, test } from "bun:test";
import { mergeShortPeriods } from "./merge-short-periods.ts";

const SECOND = 1000;

test("a short recovery within an outage is no recovery, and a short beginning belongs to it", () => {
  expect(
    mergeShortPeriods([
      ["passing", 0, 100 * SECOND],
      ["hurt", 100 * SECOND, 102 * SECOND],
      ["down", 102 * SECOND, 200 * SECOND],
      ["passing", 200 * SECOND, 205 * SECOND],
      ["down", 205 * SECOND, 300 * SECOND],
      ["hurt", 300 * SECOND, 400 * SECOND],
      ["passing", 400 * SECOND, null],
    ]),
  ).toEqual([
    ["passing", 0, 100 * SECOND],
    ["down", 100 * SECOND, 300 * SECOND],
    ["hurt", 300 * SECOND, 400 * SECOND],
    ["passing", 400 * SECOND, null],
  ]);
});

test("the first moments of a new service with one failing instance are no downtime", () => {
  const merged = (...later) => mergeShortPeriods([["down", 60 * SECOND, 61 * SECOND], ...later]);
  expect(merged(["hurt", 61 * SECOND, 63 * SECOND], ["passing", 63 * SECOND, null])[0]).toEqual([
    "hurt",
    60 * SECOND,
    63 * SECOND,
  ]);
  expect(merged(["passing", 61 * SECOND, null])[0]).toEqual(["down", 60 * SECOND, 61 * SECOND]);
});

test("a short outage on its own is kept, and periods are not merged across a gap", () => {
  const stretches = [
    ["passing", 0, 100],
    ["down", 100, 200],
    ["passing", 200, 30 * SECOND],
    ["down", 31 * SECOND, null],
  ] as const;
  expect(mergeShortPeriods(stretches)).toEqual([...stretches]);
});

import { expect, test } from "bun:test";
import { barsOf, knownPart, spanOf, WIDTH } from "./timeline-span.ts";

const NOW = 1_800_000_000_000;
const ago = (seconds) => NOW - seconds * 1000;
const rowSince = (seconds) => ({ day: [["follows", ago(seconds), null]] });

test.each([
  [5, "Last 10 minutes"],
  [600, "Last 10 minutes"],
  [601, "Last hour"],
  [3601, "Last 6 hours"],
  [21_601, "Last 24 hours"],
  [90_000, "Last 24 hours"],
])("a table whose oldest row began %d s ago shows: %s", (seconds, name) => {
  expect(spanOf([rowSince(1), { day: [] }, rowSince(seconds)], NOW).name).toBe(name);
});

test("a table without intervals has no span", () => {
  expect(spanOf([{ day: [] }], NOW)).toBeUndefined();
});

test.each([
  [600, 72],
  [3600, 12],
  [21_600, 7],
  [86_400, 7],
])("in a span of %d s, an outage of 30 s leaves a gap of %d, and a change of role leaves none", (seconds, gap) => {
  const day = [
    ["leads", ago(seconds), ago(330)],
    ["follows", ago(300), ago(100)],
    ["leads", ago(100), ago(30)],
  ];
  const span = spanOf([{ day }], NOW);
  const [first, second, third] = barsOf(day, span);
  expect([first.start, second.start - first.end, WIDTH - third.end]).toEqual([0, gap, gap]);
  expect(third.start).toBeLessThanOrEqual(second.end);
});

test("an interval that has just begun is visible, and one before the span is not drawn", () => {
  const day = [
    ["passing", ago(99_000), ago(90_000)],
    ["critical", NOW, null],
  ];
  expect(barsOf(day, spanOf([{ day }], NOW))).toEqual([{ kind: "critical", start: WIDTH - 7, end: WIDTH }]);
});

test("old data says nothing about later times", () => {
  const day = [
    ["leads", 10, 20],
    ["follows", 20, null],
  ];
  expect([undefined, 30, 15, 0].map((dataAt) => knownPart(day, dataAt))).toEqual([
    day,
    [day[0], ["follows", 20, 30]],
    [["leads", 10, 15]],
    [day[0]],
  ]);
});

import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { diffValues, isWholeDiff } from "./value-diff.ts";

const row = (value) => (value === undefined ? undefined : { value: typeof value === "string" ? utf8(value) : value });
const told = (before, after) => diffValues(row(before), row(after));

test("a diff is the first removed line and the first added one", () => {
  expect(told("16GB", "160GB")).toEqual({ was: "16GB", now: "160GB", lines: 1 });
  expect(told("a: 1\n  b: 2\nc: 3", "a: 1\nnew\n  b: 3\nc: 4")).toEqual({ was: "b: 2", now: "new", lines: 3 });
  expect(told("a\nb", "a\nx\ny\nb")).toEqual({ was: "", now: "x", lines: 2 });
  expect(told("a\na", "a")).toEqual({ was: "a", now: "", lines: 1 });
  expect(told("a\nb", "b\na")).toEqual({ was: "", now: "", lines: 1 });
  expect(told("a", "a")).toEqual({ was: "", now: "", lines: 0 });
});

test("a created or deleted key has one side, and binary values have no text", () => {
  expect(told(undefined, "1")).toEqual({ was: null, now: "1", lines: 1 });
  expect(told("1", undefined)).toEqual({ was: "1", now: null, lines: 1 });
  expect(told(undefined, "")).toEqual({ was: null, now: "", lines: 0 });
  expect(told(new Uint8Array([255]), "1")).toEqual({ was: "", now: "", lines: 1, binary: true });
});

test("the summary of a long line shows where it changes, and marks what it omits", () => {
  const [head, tail] = ["h".repeat(200), "t".repeat(200)];
  const shown = `…${"h".repeat(24)}`;
  expect(told(`${head}require`, `${head}disable`)).toEqual({
    was: `${shown}require`,
    now: `${shown}disable`,
    lines: 1,
  });
  expect(told(undefined, `a${" ".repeat(200)}${tail}`).now).toBe(`a ${"t".repeat(117)}…`);
});

test.each([
  ["1", "2", true],
  ["a\nb", "a\nb", true],
  ["a\nb", "a\nc", false],
  ["a  b", "a b", false],
  ["\uFEFFa", "a", false],
  ["\uFEFFa", "b", false],
])("the diff of %j and %j is whole only if it omits no byte", (before, after, isWhole) => {
  expect(isWholeDiff(told(before, after), row(before), row(after))).toBe(isWhole);
});

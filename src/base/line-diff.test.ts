import { expect, test } from "bun:test";
import { mergeChanges, changedPart, difference } from "./line-diff.ts";

/** A seeded pseudo-random generator. */
function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
}

function apply(text: string, hunks: ReturnType<typeof difference>): string {
  const lines = text.split("\n");
  for (const { at, was, now } of hunks.toReversed()) expect(lines.splice(at, was.length, ...now)).toEqual([...was]);
  return lines.join("\n");
}

test("the difference of two texts leads from the older to the newer one", () => {
  const next = numbers(7);
  const text = (): string => Array.from({ length: next(12) }, () => "abcd"[next(4)]).join("\n");
  for (let round = 0; round < 3000; round += 1) {
    const [older, newer] = [text(), text()];
    const hunks = difference(older, newer);
    expect(apply(older, hunks)).toBe(newer);
    for (const { to, now } of hunks) expect(newer.split("\n").slice(to, to + now.length)).toEqual([...now]);
    expect(hunks.length === 0).toBe(older === newer);
  }
});

test("a changed line and an added line are two small changes", () => {
  expect(difference("a\nb\nc\nd", "a\nB\nc\nd\ne")).toEqual([
    { at: 1, to: 1, was: ["b"], now: ["B"] },
    { at: 4, to: 4, was: [], now: ["e"] },
  ]);
});

test("texts without a common line are one change, and take no time", () => {
  const [older, newer] = [
    Array.from({ length: 40_000 }, (_, at) => `a${at}`),
    Array.from({ length: 40_000 }, (_, at) => `b${at}`),
  ];
  expect(difference(older.join("\n"), newer.join("\n"))).toEqual([{ at: 0, to: 0, was: older, now: newer }]);
});

test("changes of different lines merge, changes of the same or adjacent lines do not", () => {
  const base = "a\nb\nc\nd\ne";
  expect(mergeChanges(base, "A\nb\nc\nd\ne", "a\nb\nc\nD\nd2\ne")).toBe("A\nb\nc\nD\nd2\ne");
  expect(mergeChanges(base, "a\nb\nc\nd\ne\nf", "b\nc\nd\ne")).toBe("b\nc\nd\ne\nf");
  expect(mergeChanges(base, "a\nB\nc\nd\ne", "a\nX\nc\nd\ne")).toBeUndefined();
  expect(mergeChanges(base, "a\nB\nc\nd\ne", "a\nb\nC\nd\ne")).toBeUndefined();
  expect(mergeChanges(base, "a\nb\nmine\nc\nd\ne", "a\nb\ntheirs\nc\nd\ne")).toBeUndefined();
});

test("a long line is shown around its change, a short one whole", () => {
  const [before, after] = ["a".repeat(500), "z".repeat(500)];
  const [older, newer] = [`${before}port: 80${after}`, `${before}port: 8080${after}`];
  // The first two digits are the same.
  expect(changedPart(newer, older)).toBe(`…${"a".repeat(32)}port: 8080${"z".repeat(40)}…`);
  expect(changedPart(older, newer)).toBe(`…${"a".repeat(32)}port: 80${"z".repeat(40)}…`);
  expect(changedPart(before)).toBe(`${"a".repeat(160)}…`);
  expect(changedPart("port: 80", "port: 8080")).toBe("port: 80");
});

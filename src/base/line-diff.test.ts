import { expect, test } from "bun:test";
import { mergeChanges, difference, linesOf } from "./line-diff.ts";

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

test("beyond the limit of the search, a diff is still correct, and small if lines are unique", () => {
  const next = numbers(11);
  for (const kinds of [3, 500, 1e9]) {
    const older = Array.from({ length: 5000 }, () => String(next(kinds)));
    const newer = older.flatMap((line, at) => (at % 10 === 0 ? [[], ["new"], [line, "new"]][next(3)] : [line]));
    newer.splice(2000, 0, ...Array.from({ length: 300 }, (_, at) => `block ${at}`));
    const hunks = difference(older.join("\n"), newer.join("\n"));
    expect(apply(older.join("\n"), hunks)).toBe(newer.join("\n"));
    if (kinds === 1e9) expect(linesOf(hunks)).toBeLessThanOrEqual(800);
  }
});

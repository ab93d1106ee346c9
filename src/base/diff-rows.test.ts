import { expect, test } from "bun:test";
import { forSeeds } from "../../test/fuzz.ts";
import { diffSections, firstRows } from "./diff-rows.ts";
import { difference } from "./line-diff.ts";

const rows = (older, newer, charactersMax = Infinity) =>
  firstRows(difference(older, newer), 10, charactersMax).map(({ sign, text }) => sign + text);
const COUNT = /\[…(\d+) characters…\]/g;
const lengthOf = (row) => Array.from(row.slice(1).replaceAll(COUNT, (_, count) => "x".repeat(count))).length;

test("a long line shows each changed part, and counts the characters between them", async () => {
  await forSeeds(40, (random) => {
    const fields = Array.from(
      { length: random.pick([30, 3000]) },
      (_, at) => `"k${at}":"${random.pick(["on", "😀😀"])}"`,
    );
    const changed = new Set(Array.from({ length: random.pick([1, 4, 400]) }, () => random.between(0, fields.length)));
    const edited = fields.map((field, at) => (changed.has(at) ? `"k${at}":"new${at}"` : field));
    const [was, now] = rows(fields.join(), edited.join());
    for (const at of changed) expect([was.includes(fields[at]), now.includes(edited[at])]).toEqual([true, true]);
    expect([was, now].map(lengthOf)).toEqual([fields, edited].map((line) => Array.from(line.join()).length));
    expect(was.isWellFormed() && now.isWellFormed()).toBe(true);
    expect(now.length).toBeLessThan(250 * changed.size);
  });
});

test("a long line is compared with its old form, also after a line was added before it", () => {
  const line = "a".repeat(500);
  expect(rows(`${line}1`, `new\n${line}2`)).toEqual([
    `-[…470 characters…]${"a".repeat(30)}1`,
    "+new",
    `+[…470 characters…]${"a".repeat(30)}2`,
  ]);
});

test("a row with a limit counts the rest", () => {
  expect(rows("a".repeat(900), "b".repeat(900), 200)[1]).toBe(`+${"b".repeat(200)}[…700 characters…]`);
});

test("lines that differ never look the same", () => {
  const forms = ["a b", "a b ", "a b\r", "a\tb", "a\u00A0b", "\uFEFFa b", "a\u200B b", "a b\\u000d", "a b\u001B[8m"];
  for (const older of forms)
    for (const newer of forms.filter((one) => one !== older)) {
      const [was, now] = rows(older, newer).map((row) => row.slice(1).trimEnd().replaceAll("\t", " "));
      expect(was).not.toBe(now);
      expect(was + now).toMatch(/^[ -~]+$/);
    }
});

test("two changes in 512 KiB of short lines are two small sections", () => {
  const older = "1\n".repeat(2 ** 18);
  expect(diffSections(`a\n${older}a\n`, `b\n${older}b\n`, 3).map(({ rows: all }) => all.length)).toEqual([5, 5]);
});

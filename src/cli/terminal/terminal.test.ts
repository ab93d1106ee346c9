import { afterEach, expect, test } from "bun:test";
import { ParsedArgs } from "../command.ts";
import { layOutFor } from "./layout.ts";
import { table } from "./table.ts";

afterEach(() => layOutFor(new ParsedArgs([], new Map())));

const WIDTHS = Array.from({ length: 140 }, (_, at) => at + 20);
const HEAD = ["NAME", "ZONE", "ADDRESS", "WHY", "KEY"];
const ROWS = [
  ["日本語のサーバー", "eu-west-1a", "10.0.1.10:7000", "it has not responded for a long time, so check it", "a b/c d"],
  ["b", "-", "[fd00::1234:5678]:7000", "run konsul cluster leave b", "shop/prod/a key with spaces"],
];

function shownAt(columns, head = HEAD, rows = ROWS) {
  return Bun.stripANSI(table(head, rows, { optional: ["ZONE", "ADDRESS"], channel: { columns } }));
}

test("a table fits every width, and has each cell whole or names its column as omitted", () => {
  for (const width of WIDTHS.filter((one) => one >= 27)) {
    const shown = shownAt(width);
    expect(shown.split("\n").filter((line) => Bun.stringWidth(line) > width)).toEqual([]);
    const omitted = /Omitted:([^.]*)\.\s--wide/.exec(shown)?.[1].trim().split(/,\s/) ?? [];
    expect(["ZONE", "ADDRESS"]).toEqual(expect.arrayContaining(omitted));
    for (const [at, name] of HEAD.entries())
      expect(shown.includes(ROWS[0][at].slice(0, 6))).toBe(!omitted.includes(name));
    for (const whole of [ROWS[0][0], ROWS[1][4]]) expect(shown).toContain(whole);
  }
});

test("the least useful column goes first, and an empty one before it", () => {
  const rows = [["a", "eu-west-1a", "10.0.1.10:7000", "-"]];
  const head = ["NAME", "ZONE", "ADDRESS", "LOCK DELAY"];
  expect(shownAt(40, head, rows)).toEndWith("Omitted: LOCK DELAY. --wide shows all.");
  expect(shownAt(20, head, rows)).toStartWith("NAME  ADDRESS\n");
});

test("a long value of a field stays whole, on a line of its own", () => {
  const rows = [
    ["name", "shop"],
    ["rules", "one value that is longer than the line"],
  ];
  expect(shownAt(30, ["FIELD", "VALUE"], rows)).toBe(`FIELD  VALUE\nname   shop\nrules\n${rows[1][1]}`);
});

test.each(["wide", "json"])("with --%s, a table is that of a pipe", (flag) => {
  layOutFor(new ParsedArgs([], new Map([[flag, ["true"]]])));
  expect(shownAt(40)).toBe(shownAt(undefined));
});

import { expect, test } from "bun:test";
import { changedWords, changedWordsOfRows } from "./changed-words.ts";

const shown = (parts) => parts.map((part, position) => (position % 2 === 1 ? `[${part}]` : part)).join("");

test.each([
  ["db-[1].internal", "db-[2].internal"],
  ['{"a":[true],"b":2,"c":[5s]}', '{"a":[false],"b":2,"c":[50ms]}'],
  ["a,b[]", "a,b[,c]"],
  ["mood [😀]", "mood [😁]"],
  // Nothing is in common.
  ["20", "4"],
  ["a: 1", "b: 2"],
  // The ends differ only because the excerpts are cut.
  ["size=[1] name=alphabet…", "size=[100] name=alphab…"],
  ["a?[]b=1&c=2&d=3&…", "a?[x=0&]b=1&c=2&…"],
  ["size=1 name=[alpha]…", "size=1 name=[gamma]…"],
])("%s becomes %s", (older, newer) => {
  const { was, now } = changedWords(older.replaceAll(/[[\]]/g, ""), newer.replaceAll(/[[\]]/g, ""));
  expect([shown(was), shown(now)]).toEqual([older, newer]);
});

test("rows are compared in pairs only if as many are added as removed", () => {
  const rows = ["-a [1]", "-b [1]", "+a [2]", "+b [2]", " c", "-d 1", "+d 2", "+d 3", " e", "-f [1]", "\\", "+f [2]"];
  const parts = changedWordsOfRows(rows.map((row) => ({ sign: row[0], text: row.slice(1).replaceAll(/[[\]]/g, "") })));
  expect(parts.map(shown)).toEqual(rows.map((row) => row.slice(1)));
});

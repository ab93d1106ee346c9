import { expect, test } from "bun:test";
import { copySourceOf, markedExtra } from "./migrated-row.ts";

test("a mark names its source and keeps the other fields", () => {
  const source = { node: 'a "node"', id: "web" };
  for (const extra of ["", "{}", '{"Kind":"x"}']) {
    const marked = markedExtra(extra, source);
    expect(copySourceOf({ extra: marked })).toEqual(source);
    expect(JSON.parse(marked)).toMatchObject(JSON.parse(extra || "{}"));
  }
});

test("text that only begins like a mark is none", () => {
  for (const extra of ['{"MigratedFrom":', '{"MigratedFrom":1}']) expect(copySourceOf({ extra })).toBeUndefined();
});

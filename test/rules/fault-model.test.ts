import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { FAULT_TESTS } from "./fault-model.ts";

/** The first argument of `test` or `describe`, also after a modifier such as `.if(requires(…))`. Comments do not count. */
const TITLE = /^\s*(?:test|describe)(?:\.(?!skip|todo)\w+(?:\((?:[^()]|\([^()]*\))*\))?)*\(\s*(["`])(.*?)\1/gm;

function read(file: string): string {
  return readFileSync(join(import.meta.dir, "..", "..", file), "utf8");
}

test("the faults in the manual's fault model are those that have tests", () => {
  const section = read("docs/reference/guarantees.md")
    .split(/^## /m)
    .find((text) => text.startsWith("Fault model"));
  const rows = section.split("\n").filter((line) => line.startsWith("|"));
  const tested = Object.keys(FAULT_TESTS).filter((fault) => FAULT_TESTS[fault].length > 0);
  expect(rows.slice(2).map((row) => row.split("|")[2].trim())).toEqual(tested);
});

test("every test that the fault model relies on exists", () => {
  const missing = Object.values(FAULT_TESTS)
    .flat()
    .filter(([file, title]) => ![...read(file).matchAll(TITLE)].some(([, , found]) => found.includes(title)));
  expect(missing).toEqual([]);
});

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { HistoryFile } from "./history-file.ts";

const root = mkdtempSync(join(tmpdir(), "konsul-history-"));
afterAll(() => rmSync(root, { recursive: true }));

function pagesOf(name, bytesMax) {
  const file = new HistoryFile(join(root, name), bytesMax);
  const pragma = (setting) => file.database.query(`PRAGMA ${setting}`).get()[setting];
  const pages = ["page_size", "auto_vacuum"].map(pragma);
  file.close();
  return pages;
}

test("only a new file with a large size limit gets large pages", () => {
  expect(pagesOf("large.db", 2 ** 31)).toEqual([16_384, 1]);
  expect(pagesOf("small.db", 2 ** 20)).toEqual([4096, 1]);
  expect(pagesOf("small.db", 2 ** 31)).toEqual([4096, 1]);
});

test("opening a file and repeating a fact commit nothing, as each commit syncs", () => {
  const path = join(root, "facts.db");
  const [first, second] = [1, 2].map(() => {
    const file = new HistoryFile(path, 2 ** 20);
    file.setFact("until", 5);
    file.close();
    return readFileSync(path);
  });
  expect(second.equals(first)).toBe(true);
});

test("a large transaction does not keep all its pages in memory", () => {
  const file = new HistoryFile(join(root, "spill.db"), 2 ** 31);
  expect(file.database.query("PRAGMA cache_spill").get().cache_spill).toBeWithin(600, 800);
  file.close();
});

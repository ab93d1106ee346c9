import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { HistoryFile } from "./history-file.ts";

const root = mkdtempSync(join(tmpdir(), "konsul-history-"));
afterAll(() => rmSync(root, { recursive: true }));

function pagesOf(name, bytesMax) {
  const file = new HistoryFile(join(root, name), bytesMax);
  const pragma = (setting) => file.database.query(`PRAGMA ${setting}`).get()[setting];
  const pages = ["page_size", "wal_autocheckpoint", "auto_vacuum"].map(pragma);
  file.close();
  return pages;
}

test("only a new file with a large size limit gets large pages, and its WAL has the same size", () => {
  expect(pagesOf("large.db", 2 ** 31)).toEqual([16_384, 250, 2]);
  expect(pagesOf("small.db", 2 ** 20)).toEqual([4096, 1000, 2]);
  expect(pagesOf("small.db", 2 ** 31)).toEqual([4096, 1000, 2]);
});

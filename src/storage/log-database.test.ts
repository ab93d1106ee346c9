import { cpSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { afterAll, expect, test } from "bun:test";
import { EMPTY_HEAD } from "./head-record.ts";
import { createLogDatabase, LogDatabase } from "./log-database.ts";

const root = mkdtempSync(join(tmpdir(), "konsul-log-"));
afterAll(() => rmSync(root, { recursive: true }));

test("the WAL that a killed process left counts towards the next checkpoint", () => {
  const [running, killed] = ["running", "killed"].map((name) => join(root, name));
  mkdirSync(running);
  createLogDatabase(join(running, "raft.db"), EMPTY_HEAD);
  const first = new LogDatabase(join(running, "raft.db"), EMPTY_HEAD);
  let head = EMPTY_HEAD;
  for (let count = 0; count < 20; count += 1) head = first.transact({ operations: [], commitHint: 0, boot: "b" });
  cpSync(running, killed, { recursive: true });
  first.close();

  const next = new LogDatabase(join(killed, "raft.db"), head);
  expect(next.walPages).toBeGreaterThanOrEqual(20);
  expect([next.checkpoint(), next.walPages]).toEqual([true, 0]);
  next.close();
});

test.each([2048, 4096])("the free space of a log with pages of %d bytes is counted in its own pages", (pageBytes) => {
  const path = join(root, `${pageBytes}.db`);
  createLogDatabase(path, EMPTY_HEAD);
  const file = new Database(path);
  file.run(`PRAGMA journal_mode = DELETE; PRAGMA page_size = ${pageBytes}; VACUUM; PRAGMA journal_mode = WAL`);
  file.run("CREATE TABLE filler AS SELECT zeroblob(1000000); DROP TABLE filler");
  file.close();

  const log = new LogDatabase(path, EMPTY_HEAD);
  expect(log.freeBytes() / 1_000_000).toBeCloseTo(1, 1);
  log.close();
});

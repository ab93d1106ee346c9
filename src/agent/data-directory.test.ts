import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { dataDirectoryProblem } from "./data-directory.ts";

const top = mkdtempSync(join(tmpdir(), "konsul-folder-"));
afterAll(() => rmSync(top, { recursive: true }));

test("a directory that is there, or can be made, is fine", () => {
  expect(dataDirectoryProblem(top)).toBeUndefined();
  expect(dataDirectoryProblem(join(top, "new", "data"))).toBeUndefined();
});

test("a file in the directory's place is named", () => {
  const file = join(top, "file");
  writeFileSync(file, "");
  expect(dataDirectoryProblem(join(file, "data"))).toBe(
    `Cannot store data in ${join(file, "data")}, as ${file} is a file: set another data_dir`,
  );
});

test("the data of Consul is not taken for damaged data, nor for an empty directory", () => {
  const bolt = Buffer.concat([Buffer.alloc(16), Buffer.from([0xed, 0xda, 0x0c, 0xed]), Buffer.alloc(4096)]);
  for (const log of ["raft/raft.db", "raft/wal/wal-meta.db"]) {
    const folder = mkdtempSync(join(top, "consul-"));
    mkdirSync(join(folder, log, ".."), { recursive: true });
    writeFileSync(join(folder, log), "another file");
    expect(dataDirectoryProblem(folder)).toBeUndefined();
    writeFileSync(join(folder, log), bolt);
    expect(dataDirectoryProblem(folder)).toBe(
      `${folder} holds the data of Consul: name another data_dir, and copy the data with konsul migrate`,
    );
  }
});

test("macOS and Windows keep no data, and say so at once", () => {
  expect(dataDirectoryProblem(top, "darwin")).toContain("Cannot store data on macOS");
  expect(dataDirectoryProblem(top, "win32")).toContain("Cannot store data on Windows");
});

import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";

const top = mkdtempSync(join(tmpdir(), "konsul-folder-"));
afterAll(() => rmSync(top, { recursive: true }));

/** The problem of a data directory for a user who may not write to `closed`. */
function problemOf(closed: string, mode: number, directory: string): string {
  mkdirSync(join(top, closed), { recursive: true });
  chmodSync(join(top, closed), mode);
  chmodSync(top, 0o755);
  // Permissions do not stop root. Its child becomes another user only after the import: that user may not reach the clone.
  const code = `
    const { dataDirectoryProblem } = await import(${JSON.stringify(join(import.meta.dir, "data-directory.ts"))});
    if (process.getuid() === 0) process.setuid(65534);
    console.log(dataDirectoryProblem(${JSON.stringify(join(top, directory))}));`;
  return spawnSync(process.execPath, ["-e", code], { encoding: "utf8" }).stdout;
}

test.each([
  ["konsul", 0o555, "konsul", /may not write to \S+konsul: chown \S+ \S+\/konsul, or set another data_dir/],
  ["lib", 0o555, "lib/my data", /may not write to \S+lib: install -d -m 700 -o \S+ '\S+\/lib\/my data', or set/],
  ["lib", 0o555, "lib", /may not write to \S+lib: set a data_dir that this user owns/],
  ["home", 0o444, "home/konsul", /may not write to \S+home: set a data_dir that this user owns/],
])("with %s closed (%d), the advice for %s gives away no other directory", (closed, mode, directory, advice) =>
  expect(problemOf(closed, mode, directory)).toMatch(advice),
);

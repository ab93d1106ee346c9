import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";

const top = mkdtempSync(join(tmpdir(), "konsul-folder-"));
afterAll(() => rmSync(top, { recursive: true }));

test("a directory of another user is named, with this process's user", () => {
  const folder = join(top, "closed");
  mkdirSync(folder);
  chmodSync(folder, 0o500);
  chmodSync(top, 0o755);
  // Permissions do not stop root. Its child becomes another user only after the import: that user may not reach the clone.
  const code = `
    const { dataDirectoryProblem } = await import(${JSON.stringify(join(import.meta.dir, "data-directory.ts"))});
    if (process.getuid() === 0) process.setuid(65534);
    console.log(dataDirectoryProblem(${JSON.stringify(folder)}));`;
  const problem = spawnSync(process.execPath, ["-e", code], { encoding: "utf8" }).stdout;
  expect(problem).toMatch(/may not write to .*closed: chown \S+ .*closed, or set another data_dir/);
});

import { mkdtempSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { LogFile } from "./log-file.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-log-file-"));
afterAll(() => rmSync(directory, { recursive: true }));

test.each([
  ["by size", { bytesMax: 4, ageMsMax: Infinity }],
  ["by age", { bytesMax: 0, ageMsMax: -Infinity }],
  ["not", { bytesMax: 0, ageMsMax: Infinity }],
])("the log goes on after an external rotation, when its own is due: %s", async (name, limits) => {
  const path = join(directory, `${name}.log`);
  const file = await LogFile.open(path, { ...limits, filesMax: 0 });
  file.write("before");
  await file.settle();
  renameSync(path, `${path}.1`);
  file.write("after");
  await file.settle();
  expect([readFileSync(path, "utf8"), statSync(path).mode]).toEqual(["after\n", statSync(`${path}.1`).mode]);
});

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "bun:test";
import { openFormationFile } from "./formation-file.ts";

const PROMISE = { id: "0123456789abcdef", isOwn: true };

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "konsul-formation-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** The formation that a newly started process finds. */
function read(isMember = false): unknown {
  const opened = openFormationFile(folder, isMember);
  return opened.ok ? opened.value.read() : opened.error;
}

test("openFormationFile() finds the stored promise, and none after it was withdrawn", () => {
  expect(read()).toBeUndefined();
  const opened = openFormationFile(folder, false);
  if (!opened.ok) throw new Error(opened.error);
  opened.value.write(PROMISE);
  expect([opened.value.read(), read()]).toEqual([PROMISE, PROMISE]);
  opened.value.write(undefined);
  expect([opened.value.read(), read()]).toEqual([undefined, undefined]);
});

test("openFormationFile() rejects a corrupt promise, unless the node is already a member", () => {
  const opened = openFormationFile(folder, false);
  if (!opened.ok) throw new Error(opened.error);
  opened.value.write(PROMISE);
  const path = join(folder, "formation.json");
  const bytes = readFileSync(path);
  const at = bytes.indexOf("abcdef");
  bytes[at] = (bytes[at] ?? 0) ^ 2;
  writeFileSync(path, bytes);
  expect(read()).toEqual(expect.stringContaining("formation.json: it is corrupt"));
  expect(read(true)).toBeUndefined();
});

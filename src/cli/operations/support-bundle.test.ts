import { strFromU8, unzipSync } from "fflate";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "bun:test";
import { writeBundle } from "./support-bundle.ts";

let folder = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "konsul-bundle-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

const FILES = new Map([
  ["log.txt", "ä line\n"],
  ["status.json", "{}\n"],
]);

test("a name with .zip gives a zip that only its user may read", async () => {
  const out = join(folder, "new", "bundle.zip");
  await writeBundle(out, FILES);
  const found = Object.entries(unzipSync(readFileSync(out))).map(([name, bytes]) => [name, strFromU8(bytes)]);
  expect(found).toEqual([...FILES].map(([name, body]) => [`bundle/${name}`, body]));
  expect(statSync(out).mode & 0o777).toBe(0o600);
});

test("a name with .tar.gz gives a tar archive, and any other name a directory", async () => {
  const out = join(folder, "bundle.tar.gz");
  await writeBundle(out, FILES);
  expect(Bun.spawnSync(["tar", "-xzf", out, "-C", folder]).exitCode).toBe(0);
  await writeBundle(join(folder, "plain"), FILES);
  for (const made of ["bundle", "plain"]) expect(readFileSync(join(folder, made, "log.txt"), "utf8")).toBe("ä line\n");
});

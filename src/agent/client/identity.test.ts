import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { requires } from "../../../test/requires.ts";
import { machineKey } from "./identity.ts";

const top = mkdtempSync(join(tmpdir(), "konsul-identity-"));
afterAll(() => rmSync(top, { recursive: true }));

function keyIn(dataDir: string, joinToken: string) {
  const config = { dataDir, raft: { nodeName: "node" } };
  return machineKey({ config, logger: { warn: () => {} }, isDev: false, joinToken }).publicKey;
}

test.if(requires("linux"))("an empty key file keeps the identity without a directory, under any later token", () => {
  const withoutDirectory = keyIn("/proc/konsul", "old");
  expect(keyIn("/proc/konsul", "new")).not.toEqual(withoutDirectory);
  expect(keyIn(join(top, "fresh"), "old")).not.toEqual(withoutDirectory);
  writeFileSync(join(top, "machine.json"), "", { mode: 0o400 });
  expect([keyIn(top, "old"), keyIn(top, "new")]).toEqual([withoutDirectory, withoutDirectory]);
});

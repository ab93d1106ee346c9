import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../test/requires.ts";

test.if(requires("permission to mount"))("a peer that has moved is dialed at the address that its name has now", () => {
  const folder = mkdtempSync(join(tmpdir(), "konsul-hosts-"));
  const hosts = join(folder, "hosts");
  writeFileSync(hosts, "");
  // Only this process and its children see the mount.
  const script = 'mount --bind "$0" /etc/hosts && exec "$1" "$2" "$0"';
  const words = [hosts, process.execPath, join(import.meta.dir, "testing", "dial-twice.ts")];
  const { stdout, stderr } = Bun.spawnSync(["unshare", "-m", "sh", "-c", script, ...words]);
  rmSync(folder, { recursive: true });
  expect([String(stdout), String(stderr)]).toEqual(["127.0.0.1\n127.0.0.2\n", ""]);
});

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";

const directory = mkdtempSync(join(tmpdir(), "konsul-systemctl-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("a client agent sees the host's shutdown, also if systemd terminates its first query", async () => {
  const script = `#!/bin/sh\nmkdir "$0.seen" 2>/dev/null && kill -TERM $$\necho stopping\nexit 1\n`;
  writeFileSync(join(directory, "systemctl"), script, { mode: 0o755 });
  const departure = JSON.stringify(join(import.meta.dir, "../../src/agent/client/departure.ts"));
  const program = `console.log(await (await import(${departure})).leavesCluster({ leave: "auto" }, console))`;
  const child = Bun.spawn([process.execPath, "-e", program], { env: { PATH: `${directory}:${process.env["PATH"]}` } });
  expect(await child.stdout.text()).toBe("true\n");
});

import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../test/requires.ts";

test.if(requires("prlimit"))("a check is reported as not run if this server can open no more files", () => {
  const program = join(import.meta.dir, "testing", "probe-without-files.ts");
  const { stdout, stderr } = Bun.spawnSync(["prlimit", "--nofile=256", process.execPath, program]);
  expect([String(stdout), String(stderr)]).toEqual(["not-run: this server can open no more files\n".repeat(3), ""]);
});

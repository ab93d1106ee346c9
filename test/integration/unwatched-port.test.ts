import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { cleanUp, temporaryFolder, tracked } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";

afterEach(cleanUp);

const MAIN = join(import.meta.dir, "..", "..", "src", "main.ts");

/** The warnings of an agent with two HTTP ports, whose `dlopen` is this expression. */
async function warningsWith(dlopen: string) {
  const preload = join(temporaryFolder(), "preload.cjs");
  writeFileSync(preload, `const ffi = require("bun:ffi"); ffi.dlopen = ${dlopen};`);
  const [port, consulPort] = freePorts(2);
  const flags = ["--dev", "--dns-port=0", `--port=${port}`, `--consul-port=${consulPort}`];
  const child = tracked(
    Bun.spawn([process.execPath, `--preload=${preload}`, MAIN, "agent", ...flags], { stderr: "pipe" }),
  );
  const log = child.stderr.text();
  await until("it is ready", async () => (await fetch(`http://127.0.0.1:${port}/health/ready`).catch(() => {}))?.ok);
  child.kill("SIGTERM");
  expect(await child.exited).toBe(0);
  return (await log).split("\n").filter((line) => line.includes("Cannot watch the connections"));
}

test.if(requires("linux")).each([
  ["no C library", '() => { throw new Error("no such library"); }', [/WARN .*no such library/]],
  ["a kernel without the socket options", "() => ({ symbols: { getsockopt: () => -1 } })", [/WARN .*SO_COOKIE/]],
  ["all that it needs", "ffi.dlopen", []],
])("an agent with %s serves, and warns once of what it lacks", async (_, dlopen, warnings) => {
  expect(await warningsWith(dlopen)).toEqual(warnings.map((warning) => expect.stringMatching(warning)));
});

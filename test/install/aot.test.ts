// The executable that is compiled ahead of time. docs/internals/tests.md says how to run all tests on it.
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cleanUp, KONSUL, startAgent } from "../e2e/agent-process.ts";
import { site, untilPut, untilWhole } from "../e2e/site.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";

const ROOT = join(import.meta.dir, "..", "..");
/** The build takes a minute of CPU time, at a low priority. */
const SLOW_MS = 20 * 60_000;
/** Together they start the Workers, and load the libraries that are loaded late. */
const SHORT_SET = [
  "./test/e2e/command-line.test.ts",
  "./test/e2e/three-process-failover.test.ts",
  "./test/e2e/debug.test.ts",
  "./test/e2e/backup/init-disaster.test.ts",
];

async function run(command: string[], env = process.env): Promise<string> {
  const child = Bun.spawn(command, { cwd: ROOT, env, stderr: "pipe" });
  const [output, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  expect(await child.exited, problems).toBe(0);
  return output;
}

describe.if(requires("linux"))("compiled ahead of time", () => {
  let aot: string;
  beforeAll(async () => {
    aot = join(mkdtempSync(join(tmpdir(), "konsul-aot-")), "konsul");
    await run([process.execPath, "scripts/build.ts", "--aot", aot]);
  }, SLOW_MS);
  afterEach(cleanUp);
  afterAll(() => rmSync(join(aot, ".."), { recursive: true }));

  test("it says so, and the default build does not", async () => {
    expect(await run([aot, "version"])).toEndWith(", compiled ahead of time\n");
    expect(JSON.parse(await run([aot, "version", "--json"])).aot).toBe(true);
    expect(JSON.parse(await run([KONSUL, "version", "--json"])).aot).toBe(false);
  });

  test("it serves the same web UI and API documents", async () => {
    const filesOf = async (executable) => {
      const { url } = await startAgent(["--dev", "--dns-port=0"], {}, { isReadyAwaited: true, executable });
      const page = await (await fetch(`${url}/ui/`)).text();
      const paths = [/\/ui\/[\w-]+\.js/.exec(page)[0], "/swagger", "/swagger/json"];
      const responses = await Promise.all(paths.map(async (path) => fetch(url + path)));
      expect(responses.map(({ status }) => status)).toEqual([200, 200, 200]);
      return [page, ...(await Promise.all(responses.map(async (response) => response.text())))];
    };
    expect(await filesOf(aot)).toEqual(await filesOf(KONSUL));
  });

  test("both builds form a cluster, and take over each other's data directories", async () => {
    const one = site(3);
    const start = async (at, executable) => startAgent(one.joiningFlags(at), {}, { isReadyAwaited: false, executable });
    const before = await Promise.all([aot, KONSUL, aot].map(async (executable, at) => start(at, executable)));
    await untilWhole(one.urls);
    for (const [at, url] of one.urls.entries()) await untilPut(url, `key-${at}`);
    for (const server of before) await server.end("SIGKILL");

    await Promise.all([KONSUL, aot, KONSUL].map(async (executable, at) => start(at, executable)));
    await untilWhole(one.urls);

    for (const url of one.urls)
      for (const key of ["key-0", "key-1", "key-2"])
        expect(await (await fetch(`${url}/kv/${key}?raw`)).text()).toBe(key);
    const comparison = async (url) => (await (await fetch(`${url}/health`)).json()).data_comparison;
    for (const url of one.urls) await until("the data is equal", () => comparison(url), { equals: "equal" });
  });

  test(
    "it passes a short set of the executable's tests",
    async () =>
      void (await run([process.execPath, "test", "--no-isolate", ...SHORT_SET], { ...process.env, KONSUL_BIN: aot })),
    SLOW_MS,
  );
});

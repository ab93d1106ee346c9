// The way out if a committed entry cannot be applied.
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { chainAfter } from "../../src/raft/entry.ts";
import { openLogStore } from "../../src/storage/index.ts";
import { call } from "../api/agent.ts";
import { BOOT } from "../storage/log-model.ts";
import { cleanUp, konsul, startAgent, temporaryFolder } from "./agent-process.ts";
import { put, site, untilPut, untilWhole } from "./site.ts";

afterEach(cleanUp);

function buggyRelease() {
  const path = join(temporaryFolder(), "konsul");
  const [preload, main] = ["planted-entry.ts", "../../src/main.ts"].map((name) => join(import.meta.dir, name));
  writeFileSync(path, `#!/bin/sh\nexec '${process.execPath}' --preload '${preload}' '${main}' "$@"\n`, { mode: 0o755 });
  const run = async (...words: string[]) => {
    const child = Bun.spawn([path, ...words], { stdout: "pipe", stderr: "pipe" });
    const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { code: await child.exited, out, problems };
  };
  return { start: async (flags: string[]) => startAgent(flags, {}, { isReadyAwaited: true, executable: path }), run };
}

/** A stopped single server that has applied the entry without the bug, and a later one. */
async function directoryWithPoison() {
  const from = temporaryFolder();
  const agent = await startAgent([`--data-dir=${from}`]);
  await untilPut(agent.url, "before");
  const index = (await call(agent.url, "PUT /kv/poison", "1")).body.modify_index;
  await untilPut(agent.url, "after");
  await agent.end("SIGTERM");
  return { from, index, to: join(temporaryFolder(), "new") };
}

/** Appends an entry whose command no release knows yet, and returns its index. */
async function appendUnknown(dataDir: string) {
  const { store } = await openLogStore({ dataDir, boot: BOOT });
  const last = store.initial.entries.at(-1);
  const fields = { ...last, index: last.index + 1, kind: "command", data: Uint8Array.of(255, 255) };
  const entry = { ...fields, chain: chainAfter(last.chain, fields) };
  const stored = await new Promise((resolve) => store.persist([{ ticket: 1, append: [entry] }], entry.index, resolve));
  expect(stored.ok).toBe(true);
  await new Promise((resolve) => store.close(resolve));
  return entry.index;
}

test("an entry stops all servers, and recover --stop-before brings the cluster back without it", async () => {
  const [one, buggy] = [site(3), buggyRelease()];
  const servers = [];
  for (const at of [0, 1, 2]) servers.push(await buggy.start(one.joiningFlags(at)));
  await untilWhole(one.urls);
  await untilPut(one.urls[1], "before");
  expect(await put(one.urls[1], "poison")).not.toBe(200);
  expect(await Promise.race(servers.map(async ({ child }) => child.exited))).toBe(1);
  const at = servers.findIndex(({ child }) => child.exitCode === 1);
  for (const server of servers) await server.end("SIGKILL");
  const log = servers[at].log();
  expect(log).toMatch(/planted. This is a bug in Konsul. If other servers have applied.*planted-entry\.ts/s);
  expect(log).not.toContain("newer version");
  const index = Number(/Cannot apply log entry (\d+)/.exec(log)[1]);

  const [from, to] = [one.dataDir(at), join(one.folder, "recovered")];
  const inspected = await buggy.run("recover", "inspect", from, "--json");
  expect([inspected.code, JSON.parse(inspected.out)]).toMatchObject([
    1,
    { folders: [{ failing_index: index, keys: 1 }], problems: [expect.stringContaining(`--stop-before ${index} `)] },
  ]);
  const recover = async (...flags: string[]) => buggy.run("recover", "--from", from, "--to", to, ...flags);
  for (const flags of [[], ["--accept-loss"], [`--stop-before=${index - 1}`], [`--stop-before=${index + 1}`]]) {
    expect(await recover(...flags)).toMatchObject({ code: 1, problems: expect.stringContaining(`Entry ${index} of`) });
    expect(existsSync(to)).toBe(false);
  }
  const recovered = await recover(`--stop-before=${index}`);
  expect(recovered).toMatchObject({ code: 0, problems: expect.stringMatching(`Dropped .*, from ${index} to`) });
  expect(recovered.problems).not.toContain("history");

  const { url } = await buggy.start(one.flagsIn(to, at, "--raft"));
  await untilPut(url, "later");
  expect((await call(url, "GET /kv/poison")).status).toBe(404);
  expect((await call(url, "GET /kv/before?raw")).text).toBe("before");
  const { text } = await call(url, "GET /changes?since=0");
  expect(text).toContain('"before"');
  expect(text).not.toContain("poison");
});

test("--stop-before drops nothing that can be applied, and keeps no history of what it drops", async () => {
  const { from, index, to } = await directoryWithPoison();
  const words = ["recover", "--from", from, "--to", to, "--stop-before"];
  expect((await konsul([...words, "soon"])).code).toBe(2);
  expect(await konsul([...words, `${index}`])).toMatchObject({
    code: 1,
    problems: expect.stringContaining("none is dropped"),
  });
  expect(await buggyRelease().run(...words, `${index}`)).toMatchObject({
    code: 0,
    problems: expect.stringContaining("The history was not recovered: it has changes of the dropped entries"),
  });
  const { url } = await startAgent([`--data-dir=${to}`]);
  const statusOf = async (key: string) => (await call(url, `GET /kv/${key}`)).status;
  expect(await Promise.all(["before", "poison", "after"].map(statusOf))).toEqual([200, 404, 404]);
});

test("an unknown command demands the newer release, and is never dropped", async () => {
  const { from, index, to } = await directoryWithPoison();
  const unknown = await appendUnknown(from);
  const refusal = { code: 1, problems: expect.stringMatching(`Entry ${unknown} of .* never dropped`) };
  const words = ["recover", "--from", from, "--to", to, "--stop-before"];
  expect(await konsul(["recover", "inspect", from])).toMatchObject(refusal);
  expect(await konsul([...words, `${unknown}`])).toMatchObject(refusal);
  expect(await buggyRelease().run(...words, `${index}`)).toMatchObject(refusal);
  const server = await startAgent([`--data-dir=${from}`], {}, { isReadyAwaited: false });
  expect(await server.child.exited).toBe(1);
  expect(server.log()).toMatch(`Cannot apply log entry ${unknown} `);
  expect(server.log()).toContain("A newer version of Konsul probably wrote it");
});

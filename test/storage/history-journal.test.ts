// The rollback journal of `history.db`: what a crash leaves, and what an erasure leaves.
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, spyOn, test } from "bun:test";
import { recoverDirectory } from "../../src/agent/index.ts";
import { createPrng, runAll, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { History } from "../../src/history/index.ts";
import { HistoryThread } from "../../src/history/history-thread.ts";
import { readBatch, withoutValues } from "../../src/history/batch.ts";
import { Segments } from "../../src/history/segments.ts";
import { copyDatabase, removeDatabase } from "../../src/storage/index.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { SEED } from "../fuzz.ts";
import { requires } from "../requires.ts";
import { BYTES_MAX, replace } from "./history-child.ts";
import { Island } from "./island.ts";

afterEach(stopAgents);

const POWER_CUTS = 6;

/** Kills a process whose commit has overwritten a part of the file, which only its journal can restore. */
function tear(path) {
  const script = `
    const database = new (require("bun:sqlite").Database)(process.argv[1]);
    database.run("PRAGMA journal_mode = TRUNCATE; PRAGMA secure_delete = ON; PRAGMA cache_size = 1");
    database.run("BEGIN; DELETE FROM segments; INSERT INTO facts VALUES ('torn', randomblob(3000000))");
    process.kill(process.pid, "SIGKILL");`;
  const before = readFileSync(path);
  Bun.spawnSync([process.execPath, "-e", script, path]);
  expect(readFileSync(path).subarray(0, before.length).equals(before)).toBe(false);
  expect(statSync(`${path}-journal`).size).toBeGreaterThan(0);
}

function indexesIn(segments) {
  const batches = [...segments.read({ afterIndex: 0, until: segments.until })];
  return batches.flatMap((bytes) => [...readBatch(bytes)]).map(({ index }) => index);
}

function expectIntact(segments) {
  const { floor, until, gaps, file } = segments;
  expect(file.database.query("PRAGMA integrity_check").values()).toEqual([["ok"]]);
  expect(gaps).toEqual([]);
  expect(indexesIn(segments)).toEqual(Array.from({ length: until - floor }, (_, at) => floor + at + 1));
}

test("recover keeps the history of a server that was killed in the middle of its commit", async () => {
  const [from, to] = [temporaryFolder(), join(temporaryFolder(), "new")];
  const agent = await startAgent({ data_dir: from });
  for (let count = 0; count < 3; count += 1) await agent.call("PUT /kv/a", randomBytes(100_000).toString("hex"));
  const read = async (node) => (await node.call("GET /kv/a?versions")).body.versions;
  const before = await read(agent);
  // The recovery must not be able to replay these changes from the log.
  await agent.replica().takeSnapshot();
  await agent.stop();
  tear(join(from, "history.db"));
  const done = await recoverDirectory(from, to, { acceptLoss: false });
  expect([done.error, done.value?.historyProblem]).toEqual([undefined, undefined]);
  expect(await read(await startAgent({ data_dir: to }))).toEqual(before);
});

test("a torn file is copied and deleted with its journal", () => {
  const [from, to] = [temporaryFolder(), temporaryFolder()];
  const path = join(from, "history.db");
  const segments = new Segments(path, BYTES_MAX);
  for (let count = 0; count < 3; count += 1) replace(segments);
  segments.close();
  tear(path);
  copyDatabase(path, to);
  removeDatabase(path);
  expect(readdirSync(from)).toEqual([]);
  const copy = new Segments(join(to, "history.db"), BYTES_MAX);
  expect(copy.until).toBe(3);
  expectIntact(copy);
  copy.close();
});

test("the WAL of an earlier release is taken in and deleted", () => {
  const [from, to] = [temporaryFolder(), temporaryFolder()];
  const segments = new Segments(join(from, "history.db"), BYTES_MAX);
  segments.file.database.run("PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL");
  replace(segments, { mayWait: false });
  copyDatabase(join(from, "history.db"), to);
  segments.close();
  expect(statSync(join(to, "history.db-wal")).size).toBeGreaterThan(600_000);
  const copy = new Segments(join(to, "history.db"), BYTES_MAX);
  expect([indexesIn(copy), readdirSync(to).filter((name) => /-(wal|shm)$/.test(name))]).toEqual([[1], []]);
  copy.close();
});

test("changes that may wait share a commit, and still get a segment each", () => {
  const segments = new Segments(":memory:", BYTES_MAX);
  const stored = () => segments.file.database.query("SELECT first, last FROM segments").values();
  for (let count = 0; count < 2; count += 1) replace(segments);
  expect([stored(), indexesIn(segments)]).toEqual([[], [1, 2]]);
  replace(segments, { mayWait: false });
  expect(stored()).toEqual([1, 2, 3].map((index) => [index, index]));
  for (let count = 0; count < 8; count += 1) replace(segments);
  expect(stored().length).toBeGreaterThan(3);
});

test("the changes of a second may wait for one commit, even if the Worker keeps up", async () => {
  const [clock, fsm] = [createManualClock(), createKonsulFsm()];
  const limits = { keptMs: 1e9, bytesMax: 1e9 };
  const history = new History({
    path: ":memory:",
    lineage: "c",
    ...limits,
    clock,
    isShortOfSpace: () => false,
    warn: () => undefined,
  });
  await history.open(fsm);
  using call = spyOn(HistoryThread.prototype, "call");
  for (const pauseMs of [0, 400, 400, 400, 400]) {
    clock.advance(pauseMs);
    applyNext(fsm, { kind: "kv-set", key: utf8("k"), value: randomBytes(10), flags: 0n });
    await history.state();
  }
  await history.close();
  const appends = call.mock.calls.filter(([op, request]) => op === "append" && request.batch !== undefined);
  expect(appends.map(([, { mayWait }]) => mayWait)).toEqual([false, true, true, false, true]);
});

test("at the size limit, no file keeps an erased value, and no free page is left for an aborted write", () => {
  const folder = temporaryFolder();
  const segments = new Segments(join(folder, "history.db"), BYTES_MAX);
  const secret = randomBytes(64);
  const holders = () => readdirSync(folder).filter((name) => readFileSync(join(folder, name)).includes(secret));
  for (let count = 0; count < 40; count += 1) {
    const before = Buffer.concat([randomBytes(count * 1000), secret, randomBytes(600_000)]);
    replace(segments, count % 2 === 0 ? {} : { key: "secret", before });
    runAll(segments.trim(BYTES_MAX));
  }
  segments.sync();
  expect(holders()).toEqual(["history.db"]);
  segments.rewrite((bytes) => withoutValues(bytes, "erased", () => true), [{ key: utf8("secret") }]);
  expect(holders()).toEqual([]);
  expect(segments.file.database.query("PRAGMA freelist_count").values()).toEqual([[0]]);
  expectIntact(segments);
  segments.close();
});

test.if(requires("loop devices"))("a power cut at the size limit takes nothing that was synced", async () => {
  const island = new Island();
  const prng = createPrng(SEED);
  const path = join(island.mount, "history.db");
  try {
    expect(island.create()).toBe(true);
    for (let cut = 0; cut < POWER_CUTS; cut += 1) {
      const child = Bun.spawn([process.execPath, join(import.meta.dir, "history-child.ts"), path], {
        stderr: "ignore",
      });
      let printed = "";
      for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
        printed += text;
        if (child.killed) continue;
        await Bun.sleep(prng.between(0, 150));
        island.cut();
        child.kill("SIGKILL");
        await child.exited;
      }
      expect([island.unmount(), island.mountAgain(), existsSync(path)]).toEqual([true, true, true]);
      const segments = new Segments(path, BYTES_MAX);
      expect(segments.until).toBeGreaterThanOrEqual(Number(printed.trim().split("\n").at(-1)) || Infinity);
      expectIntact(segments);
      segments.close();
    }
  } finally {
    island.destroy();
  }
});

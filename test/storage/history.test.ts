import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { afterAll, describe, expect, spyOn, test } from "bun:test";
import { openHistory } from "../../src/agent/server/history/open-history.ts";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { checkKnown, keyAt } from "../../src/app/index.ts";
import { createPrng, EMPTY_BYTES, fromUtf8, utf8 } from "../../src/base/index.ts";
import { BackupRows, createKonsulFsm, readKvRow, readState } from "../../src/fsm/index.ts";
import { applyNext, drain, randomLog, restoreFrom } from "../../src/fsm/testing/log.ts";
import { BatchWriter, readBatch } from "../../src/history/batch.ts";
import { History } from "../../src/history/index.ts";
import { HistoryThread } from "../../src/history/history-thread.ts";
import { Segments } from "../../src/history/segments.ts";
import { until as waitUntil } from "../until.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-history-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const KV = 1;
const clock = createSystemClock();

async function follow(name, fsm, options = {}) {
  const warnings = [];
  const limits = { keptMs: 1e13, bytesMax: 1e9 };
  const warn = (message) => warnings.push(message);
  const history = new History({
    path: join(folder, name),
    lineage: "c",
    clock,
    isShortOfSpace: () => false,
    warn,
    ...limits,
    ...options,
  });
  await history.open(fsm);
  return { history, warnings };
}

/** Key and value of all keys, as they are now. */
function present(fsm) {
  return new Map([...fsm.kv.pairs({ prefix: EMPTY_BYTES })].map(({ key, row }) => [hex(key), textOf(row)]));
}

/** The same at an index, as the history tells it. */
async function past(fsm, history, afterIndex) {
  const all = present(fsm);
  const query = { table: KV, prefix: EMPTY_BYTES, from: EMPTY_BYTES, limit: 1e6, afterIndex, until: fsm.stateIndex };
  for (const { key, row } of (await history.rows(query)).rows) {
    if (row === undefined) all.delete(hex(key));
    else all.set(hex(key), textOf(readKvRow(row)));
  }
  return all;
}

const hex = (key) => Buffer.from(key).toString("hex");
const textOf = (row) => `${row.flags} ${hex(row.value)}`;
const sorted = (map) => [...map].toSorted(([a], [b]) => (a < b ? -1 : 1));

/** A backup of `source` takes the place of the state. */
function restore(fsm, source, stamp) {
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const reader = new BackupRows(readState);
  const batches = [
    ...reader.part(bytes),
    ...reader.end({ ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion }),
  ];
  applyNext(fsm, { kind: "restore-stage", id: "r", stamp });
  for (const [number, batch] of batches.entries()) applyNext(fsm, { kind: "restore-rows", id: "r", number, ...batch });
  applyNext(fsm, { kind: "restore-finish", id: "r", count: batches.length });
}

function set(fsm, key, value) {
  applyNext(fsm, { kind: "kv-set", key: utf8(key), value: utf8(value), flags: 0n });
}

describe("the history", () => {
  test("deletes its oldest changes on a full disk, records no new ones, and resumes when there is space", async () => {
    const fsm = createKonsulFsm();
    let isShort = false;
    const { history } = await follow("full", fsm, { isShortOfSpace: () => isShort });
    const write = async () => {
      for (let at = 0; at < 50; at += 1) set(fsm, "a", hex(crypto.getRandomValues(new Uint8Array(32_768))));
      await history.sync();
      return history.state();
    };
    const before = await write();
    await history.shrink();
    const { sizeBytes, floor } = await history.state();
    expect(sizeBytes).toBeLessThanOrEqual(before.sizeBytes / 2);
    expect(floor).toBeGreaterThan(before.floor);
    isShort = true;
    expect(await write()).toMatchObject({ sizeBytes, until: before.until });
    isShort = false;
    await write();
    const { gaps, until } = await write();
    expect([gaps[0]?.afterIndex, until]).toEqual([before.until, fsm.appliedIndex]);
    await history.close();
  });

  test("records a few changes on a full disk, and names the disk as the cause of a gap or a deletion", async () => {
    const fsm = createKonsulFsm();
    let isShort = false;
    const { history, warnings } = await follow("spare", fsm, { isShortOfSpace: () => isShort, spareBytes: 100_000 });
    const read = async () => checkKnown({ replica: { fsm }, history }, 1).catch(({ message }) => message);
    const write = async (count) => {
      for (let at = 0; at < count; at += 1) set(fsm, "a", hex(crypto.getRandomValues(new Uint8Array(16_384))));
      await history.sync();
    };
    // Each shortage has the whole allowance.
    for (const isFull of [false, true, false, true]) {
      isShort = isFull;
      await write(2);
    }
    expect([await read(), warnings]).toEqual([undefined, []]);
    await write(2);
    expect(await read()).toContain("a gap up to index 10, because its disk was full");
    expect(warnings).toEqual([expect.stringContaining("a gap at index 10, because the disk is full")]);
    isShort = false;
    expect(await history.state()).toMatchObject({ until: 10, gaps: [{ afterIndex: 8, until: 10 }] });
    expect(await read()).toContain("a gap up to index 10, because its disk was full");
    await write(2);
    await history.shrink();
    await history.shrink();
    expect(await read()).toContain("It deleted older changes, because its disk was full");
    expect(warnings.at(-1)).toBe("Deleted the history up to index 12, because the disk is full");
    await history.close();
  });

  test("records an entry that deletes more than it may copy without its values, and leaves no gap", async () => {
    const fsm = createKonsulFsm();
    const { history, warnings } = await follow("oversized", fsm, { entryBytesMax: () => 600_000 });
    for (let at = 0; at < 10; at += 1) set(fsm, `large/${at}`, "v".repeat(100_000));
    applyNext(fsm, { kind: "kv-delete-prefix", prefix: utf8("large/"), limit: 100, whenMore: "slice" });
    set(fsm, "a", "1");
    const wanted = present(fsm);
    set(fsm, "a", "2");
    expect(await history.state()).toMatchObject({ until: 13, gaps: [] });
    expect(sorted(await past(fsm, history, 12))).toEqual(sorted(wanted));
    const { changes } = await history.changes({ afterIndex: 10, until: 11, limit: 100 });
    expect(changes.map(({ before, after }) => [before, after])).toEqual(
      Array.from({ length: 10 }, () => ["dropped", undefined]),
    );
    expect([history.oversized, warnings]).toEqual([
      [11],
      [expect.stringContaining("dropped the values that index 11")],
    ]);
    await history.close();
  });

  test.each([
    ["compress well", () => JSON.stringify(Array.from({ length: 9000 }, (_, at) => ({ at: at % 50 }))), false],
    ["do not compress", () => crypto.getRandomValues(new Uint8Array(60_000)).toBase64(), true],
  ])("counts the stored size of a delete whose values %s", async (name, valueOf, isDropped) => {
    const fsm = createKonsulFsm();
    const { history, warnings } = await follow(name, fsm, { bytesMax: 4 * 2 ** 20 });
    for (let at = 0; at < 90; at += 1) set(fsm, `large/${at}`, valueOf());
    // These share a batch with the delete.
    for (const value of ["1", "2"]) set(fsm, "a", value);
    applyNext(fsm, { kind: "kv-delete-prefix", prefix: utf8("large/"), limit: 100, whenMore: "slice" });
    await history.state();
    expect([history.oversized, warnings.length]).toEqual(isDropped ? [[93], 1] : [[], 0]);
    await history.trim(false);
    const { changes } = await history.changes({ afterIndex: 91, until: 93, limit: 100, bytesMax: 1e9 });
    expect(changes.map(({ before }) => before === "dropped")).toEqual([false, ...Array(90).fill(isDropped)]);
    expect(await history.state()).toMatchObject({ floor: 0, gaps: [] });
    await history.close();
  });

  test("leaves a gap for an entry whose keys alone are too much, and goes on after it", async () => {
    const fsm = createKonsulFsm();
    const { history, warnings } = await follow("names", fsm, { entryBytesMax: () => 600_000 });
    for (let at = 0; at < 4300; at += 1) set(fsm, `large/${at}${"k".repeat(4000)}`, "");
    await history.sync();
    applyNext(fsm, { kind: "kv-delete-prefix", prefix: utf8("large/"), limit: 5000, whenMore: "slice" });
    const state = async () => history.sync().then(async () => history.state());
    await waitUntil("the gap is recorded", state, { is: (now) => now.until === 4301 });
    set(fsm, "a", "1");
    expect(await state()).toMatchObject({ until: 4302, gaps: [{ afterIndex: 4300, until: 4301 }] });
    expect(warnings).toEqual([
      expect.stringContaining("a gap at index 4301, because one request changed too many keys"),
    ]);
    await history.close();
  });

  test("keeps what its file does not take, and never forgets a gap that it could not write", () => {
    const segments = new Segments(":memory:");
    const append = (index, size) => {
      const writer = new BatchWriter();
      writer.entry({ index, time: 0, dating: "exact", by: "" });
      writer.row(KV, crypto.getRandomValues(new Uint8Array(size)), undefined, undefined);
      segments.append({ first: index, last: index, begun: 0, ended: 0, bytes: writer.release() }, index, 0);
    };
    segments.file.database.run("PRAGMA max_page_count = 1");
    expect(() => append(1, 600_000)).toThrow("full");
    expect(() => segments.skip(5)).toThrow("full");
    expect(() => append(6, 1)).toThrow("full");
    expect(segments.gaps).toEqual([{ afterIndex: 1, until: 6 }]);
    segments.file.database.run("PRAGMA max_page_count = 100000");
    append(7, 1);
    const kept = [...segments.read({ afterIndex: 0, until: 7 })].flatMap((bytes) => [...readBatch(bytes)]);
    expect([kept.map(({ index }) => index), segments.gaps]).toEqual([[1, 7], [{ afterIndex: 1, until: 6 }]]);
    segments.close();
  });

  test("rejects a read at an index that expires during the search", async () => {
    const fsm = createKonsulFsm();
    const { history } = await follow("forgotten", fsm);
    set(fsm, "a", "old");
    for (let at = 0; at < 50; at += 1) set(fsm, "b", hex(crypto.getRandomValues(new Uint8Array(32_768))));
    await history.sync();
    set(fsm, "a", "new");
    const changes = async (query) => {
      await history.shrink();
      return history.changes(query);
    };
    const state = async () => history.state();
    const ask = async (search) => keyAt({ replica: { fsm }, history: { state, changes: search } }, utf8("b"), 2);
    expect(await ask(async (query) => history.changes(query))).toMatchObject({ modifyIndex: 2 });
    expect(await ask(changes).catch(({ code }) => code)).toBe("forgotten");
    await history.close();
  });

  test("records a gap for all dropped changes, also if the disk fills again at once", async () => {
    const fsm = createKonsulFsm();
    let isShort = true;
    const { history } = await follow("twice full", fsm, { isShortOfSpace: () => isShort });
    const write = async () => {
      set(fsm, "a", "1");
      // Hands over what there is, and waits for no answer of the file.
      void history.state();
      await Promise.resolve();
    };
    for (const isFull of [true, false, true]) {
      isShort = isFull;
      await write();
    }
    await history.state();
    isShort = false;
    await write();
    const { gaps, until } = await history.state();
    expect([gaps.at(-1)?.until, until]).toEqual([4, 4]);
    await history.close();
  });

  test("knows the keys at every index, for any queries in any order (seed 5)", async () => {
    const fsm = createKonsulFsm();
    const { history } = await follow("moments", fsm);
    const moments = new Map();
    for (const entry of randomLog(createPrng(5), 600)) {
      fsm.apply(entry);
      if (entry.index % 97 === 0) moments.set(fsm.stateIndex, present(fsm));
    }
    for (const [index, keys] of moments) expect(sorted(await past(fsm, history, index))).toEqual(sorted(keys));
    await history.close();
  });

  test("continues after a crash, from the replayed log", async () => {
    const entries = randomLog(createPrng(6), 300);
    const [first, second] = [createKonsulFsm(), createKonsulFsm()];
    const before = await follow("again", first);
    for (const entry of entries.slice(0, 200)) first.apply(entry);
    const then = present(first);
    await before.history.close();
    const { history } = await follow("again", second);
    for (const entry of entries) second.apply(entry);
    expect(sorted(await past(second, history, 200))).toEqual(sorted(then));
    const { changes } = await history.changes({ afterIndex: 0, until: 300, table: KV, limit: 1e6 });
    expect(new Set(changes.map(({ index, sub }) => `${index}.${sub}`)).size).toBe(changes.length);
    await history.close();
  });

  test("ends a search for a thousand changes of large values before they fill the memory", async () => {
    const fsm = createKonsulFsm();
    const { history } = await follow("large values", fsm);
    for (let at = 0; at < 100; at += 1) set(fsm, "a", "v".repeat(512 * 1024));
    const found = [];
    for (let [until, hasMore] = [fsm.stateIndex, true]; hasMore; until = found.at(-1) - 1) {
      const page = await history.changes({ afterIndex: 0, until, table: KV, isNewestFirst: true, limit: 1000 });
      expect(page.changes.length).toBeLessThan(70);
      found.push(...page.changes.map(({ index }) => index));
      hasMore = page.hasMore;
    }
    expect(found).toEqual(Array.from({ length: 100 }, (_, at) => 100 - at));
    await history.close();
  });

  test("lists the versions of a key, newest first, without those of other keys", async () => {
    const fsm = createKonsulFsm();
    const { history } = await follow("versions", fsm);
    for (const value of ["1", "2", "3"]) {
      set(fsm, "a", value);
      set(fsm, "ab", "x");
    }
    const query = { afterIndex: 0, until: fsm.stateIndex, table: KV, key: utf8("a"), isNewestFirst: true, limit: 2 };
    const { changes: found, hasMore } = await history.changes(query);
    expect(found.map(({ index, before }) => [index, before && fromUtf8(readKvRow(before).value)])).toEqual([
      [5, "2"],
      [3, "1"],
    ]);
    expect(hasMore).toBe(true);
    await history.close();
  });

  test("records what a restore really changed, and knows the state before it", async () => {
    const [source, fsm] = [createKonsulFsm(), createKonsulFsm()];
    const { history } = await follow("restore", fsm);
    for (const [key, value] of [
      ["same", "1"],
      ["other", "1"],
      ["gone", "1"],
    ])
      set(fsm, key, value);
    const before = fsm.stateIndex;
    const keys = present(fsm);
    const rows = [
      ["new", "2"],
      ["other", "2"],
      ["same", "1"],
    ];
    for (const [key, value] of rows) set(source, key, value);
    restore(fsm, source, 1000);
    set(fsm, "later", "3");
    const { changes } = await history.changes({ afterIndex: before, until: fsm.stateIndex, table: KV, limit: 99 });
    expect(changes.map(({ index, key }) => [index, fromUtf8(key)])).toEqual([
      [1000, "gone"],
      [1000, "new"],
      [1000, "other"],
      [1001, "later"],
    ]);
    expect(sorted(await past(fsm, history, before))).toEqual(sorted(keys));
    await history.close();
  });

  test("knows what was before a restore of many megabytes, while the end of it is still in memory", async () => {
    const [source, fsm] = [createKonsulFsm(), createKonsulFsm()];
    const { history } = await follow("large restore", fsm);
    for (let at = 0; at < 60; at += 1) set(fsm, `a${at}`, "v".repeat(32_768));
    await history.sync();
    const [before, keys] = [fsm.stateIndex, present(fsm)];
    set(source, "new", "2");
    restore(fsm, source, 1000);
    expect(sorted(await past(fsm, history, before))).toEqual(sorted(keys));
    await history.close();
  });

  test("gives entries that are older than the time of day their date when they are applied again", async () => {
    const fsm = createKonsulFsm();
    const { history } = await follow("undated", fsm);
    set(fsm, "a", "1");
    applyNext(fsm, { kind: "settings-set", name: "time-of-day", text: "1000000" });
    set(fsm, "a", "2");
    const { changes } = await history.changes({ table: KV, afterIndex: 0, until: 3, limit: 9 });
    expect(changes.map(({ time }) => time)).toEqual([1_000_010, 1_000_030]);
    expect((await history.state()).begun).toBe(1_000_010);
    await history.close();
  });

  test("loses no earlier change if the process dies in the middle of a restore", () => {
    const path = join(folder, "half a restore");
    const segments = new Segments(path);
    const batch = (index) => {
      const writer = new BatchWriter();
      writer.entry({ index, time: index, dating: "exact", by: "" });
      writer.row(KV, utf8("a"), undefined, new Uint8Array(1000));
      for (let at = 0; index === 2 && at < 600; at += 1)
        writer.row(KV, utf8(`b${at}`), undefined, new Uint8Array(1000));
      return { first: index, last: index, begun: index, ended: index, bytes: writer.release() };
    };
    segments.append(batch(1), 1, 1);
    segments.append(batch(2), 1, 1);
    copyFileSync(path, `${path} later`);
    const later = new Segments(`${path} later`);
    expect([
      later.until,
      [...later.read({ afterIndex: 0, until: 9 })].flatMap((bytes) => [...readBatch(bytes)]).length,
    ]).toEqual([1, 1]);
    later.close();
    segments.close();
  });

  test("keeps the changes just before a large restore if the process dies before the end of it is written", async () => {
    // Appends that wait would be written together with the end of the restore.
    const call = Reflect.get(HistoryThread.prototype, "call");
    using _ = spyOn(HistoryThread.prototype, "call").mockImplementation(function (op, request, transfer) {
      return call.call(this, op, op === "append" ? { ...request, mayWait: false } : request, transfer);
    });
    const fsm = createKonsulFsm();
    const { history } = await follow("before a restore", fsm);
    for (const key of ["a", "b"]) set(fsm, key, "v".repeat(300_000));
    await history.sync();
    set(fsm, "c", "just before");
    restore(fsm, createKonsulFsm(), 1000);
    await history.state();
    const path = join(folder, "before a restore");
    copyFileSync(path, `${path} later`);
    const later = new Segments(`${path} later`);
    const keys = [...later.read({ afterIndex: 0, until: 9 })].flatMap((bytes) => [...readBatch(bytes, { table: KV })]);
    expect([later.until, keys.map(({ key }) => fromUtf8(key))]).toEqual([4, ["a", "b", "c"]]);
    later.close();
    await history.close();
  });

  test("has a gap after an installed snapshot, and backfills it from another server", async () => {
    const entries = randomLog(createPrng(7), 400);
    const [whole, late] = [createKonsulFsm(), createKonsulFsm()];
    const [one, other] = [await follow("whole", whole), await follow("late", late)];
    const moments = new Map();
    for (const entry of entries) {
      whole.apply(entry);
      if (entry.index <= 100) late.apply(entry);
      if (entry.index === 300) restoreFrom(late, whole);
      if (entry.index > 300) late.apply(entry);
      if (entry.index % 50 === 0) moments.set(entry.index, present(whole));
    }
    await other.history.sync();
    const { gaps } = await other.history.state();
    expect(gaps).toEqual([{ afterIndex: 100, until: 300 }]);
    const [gap] = gaps;
    const { batches } = await one.history.batches({ ...gap, bytesMax: 1e9 });
    const part = { gap, batches, afterIndex: gap.afterIndex };
    await other.history.backfill(part);
    expect((await other.history.state()).gaps).toEqual([]);
    for (const [index, keys] of moments) expect(sorted(await past(late, other.history, index))).toEqual(sorted(keys));
    await one.history.close();
    await other.history.close();
  });

  test("gives no time to the index of a snapshot, since it is unknown", async () => {
    const [source, fsm] = [createKonsulFsm(), createKonsulFsm()];
    const { history } = await follow("times", fsm);
    for (const value of ["1", "2", "3"]) set(source, "a", value);
    restoreFrom(fsm, source);
    expect([(await history.state()).until, await history.times(0)]).toEqual([3, []]);
    const from = clock.wall();
    set(fsm, "a", "4");
    const [[index, time] = [], ...others] = await history.times(0);
    expect([index, time >= from, others]).toEqual([4, true, []]);
    await history.close();
  });

  test("is reset with a warning if the file is corrupt or belongs to another cluster", async () => {
    const { history } = await follow("damaged", createKonsulFsm());
    await history.close();
    const other = await follow("damaged", createKonsulFsm(), { lineage: "other" });
    expect(other.warnings).toEqual([expect.stringContaining("another cluster")]);
    await other.history.close();
    await Bun.write(join(folder, "damaged"), "no database ".repeat(1000));
    const third = await follow("damaged", createKonsulFsm());
    expect(third.warnings).toEqual([expect.stringContaining("corrupt")]);
    await third.history.close();
  });

  test("closes by the deadline, whatever its thread or a comparison still does", async () => {
    let recorder;
    let isOver = false;
    const { history } = await follow("late", {
      follow: (follower) => (recorder = follower),
      settings: () => undefined,
    });
    recorder.entry({ index: 1, clusterTime: 1, by: "" });
    recorder.replaced(1, function* () {
      while (!isOver) yield;
    });
    await history.close(clock.now());
    isOver = true;
    expect(await history.state().then(() => "", String)).toContain("closed");
  });

  test("waits for a brief lock by another program, and is reset if the file has another format", async () => {
    const fsm = createKonsulFsm();
    const first = await follow("busy", fsm);
    set(fsm, "a", "1");
    await first.history.close();
    const other = new Database(join(folder, "busy"));
    other.run("BEGIN IMMEDIATE");
    const opening = follow("busy", createKonsulFsm());
    await Bun.sleep(100);
    other.run("ROLLBACK");
    other.close(true);
    const again = await opening;
    expect(await again.history.state()).toMatchObject({ until: 1 });
    await again.history.close();
    const later = new Database(join(folder, "busy"));
    later.run("PRAGMA user_version = 99");
    later.close(true);
    const third = await follow("busy", createKonsulFsm());
    expect([third.warnings, (await third.history.state()).until]).toEqual([
      [expect.stringContaining("another release")],
      0,
    ]);
    await third.history.close();
  });

  test("stays intact and disabled while another program keeps the file from being opened", async () => {
    const config = { dataDir: folder, history: { keptMs: 1e9, bytesMax: 1e9 }, limits: { diskReserveBytes: 0 } };
    const warnings = [];
    const logger = { warn: (message) => warnings.push(message) };
    const terms = { lineage: "c", isShortOfSpace: () => false };
    const fsm = createKonsulFsm();
    const open = async (state) => openHistory({ config, clock, logger, isDev: false }, state, terms);
    const first = await open(fsm);
    set(fsm, "a", "1");
    await first?.close();
    const reader = new Database(join(folder, "history.db"));
    reader.run("BEGIN IMMEDIATE");
    expect(await open(createKonsulFsm())).toBeUndefined();
    expect(warnings).toEqual([expect.stringContaining("stays disabled until the next start")]);
    reader.run("ROLLBACK");
    reader.close(true);
    const again = await open(createKonsulFsm());
    expect(await again?.state()).toMatchObject({ until: 1 });
    await again?.close();
  });
});

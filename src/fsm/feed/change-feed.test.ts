import { fullGC } from "bun:jsc";
import { describe, expect, test } from "bun:test";
import { assert, createPrng, EMPTY_BYTES, utf8 } from "../../base/index.ts";
import { createKonsulFsm, type Change, type ChangesSince, type KonsulFsm } from "../index.ts";
import { randomLogOfAll } from "../testing/commands.ts";
import { applyNext, commandEntry, randomLog, restoreFrom } from "../testing/log.ts";

function put(fsm: KonsulFsm, name: string, size = 1): void {
  applyNext(fsm, { kind: "kv-set", key: utf8(name), value: new Uint8Array(size), flags: 0n });
}

function places(since: ChangesSince): unknown {
  return since.kind === "changes" ? since.changes.map((change) => `${change.index}.${change.sub}`) : since;
}

function withPrefixDeleted(watchWindow: number): KonsulFsm {
  const fsm = createKonsulFsm({ watchWindow });
  for (const name of ["a", "b", "c"]) put(fsm, name);
  applyNext(fsm, { kind: "kv-delete-prefix", prefix: EMPTY_BYTES, limit: 9, whenMore: "refuse" });
  return fsm;
}

describe("Changes.changesSince()", () => {
  test("goes on behind an entry, or in the middle of one", () => {
    const fsm = withPrefixDeleted(100);
    expect(places(fsm.changes.changesSince({ index: 0 }, 100))).toEqual(["1.0", "2.0", "3.0", "4.0", "4.1", "4.2"]);
    expect(places(fsm.changes.changesSince({ index: 3 }, 100))).toEqual(["4.0", "4.1", "4.2"]);
    expect(places(fsm.changes.changesSince({ index: 4, sub: 1 }, 100))).toEqual(["4.2"]);
    expect(places(fsm.changes.changesSince({ index: 4 }, 100))).toEqual([]);
    expect(places(fsm.changes.changesSince({ index: 99 }, 100))).toEqual([]);
  });

  test("gives at most its limit and says whether there are more", () => {
    const fsm = withPrefixDeleted(100);
    expect(fsm.changes.changesSince({ index: 3 }, 2)).toMatchObject({ isComplete: false });
    expect(fsm.changes.changesSince({ index: 3 }, 3)).toMatchObject({ isComplete: true });
  });

  test("gives fewer of large ones: all that a window holds would be one text of 80 MB for each reader that comes back", () => {
    const fsm = createKonsulFsm();
    for (const name of ["a", "b", "c", "d", "e"]) put(fsm, name, 100 * 1024);
    const first = fsm.changes.changesSince({ index: 0 }, 500);
    expect([places(first), first]).toEqual([["1.0", "2.0", "3.0"], expect.objectContaining({ isComplete: false })]);
    expect(places(fsm.changes.changesSince({ index: 3, sub: 0 }, 500))).toEqual(["4.0", "5.0"]);
  });

  test("gives those of some keys alone, however many others there are", () => {
    const fsm = createKonsulFsm();
    for (const name of ["a/1", "b", "a", "a/2", "b/1"]) put(fsm, name);
    const since = (limit: number, prefix: string, isWhole = false): ChangesSince =>
      fsm.changes.changesSince({ index: 0 }, limit, { table: "kv", prefix: utf8(prefix), isWhole });
    expect(places(since(9, "a"))).toEqual(["1.0", "3.0", "4.0"]);
    expect(places(since(9, "a", true))).toEqual(["3.0"]);
    expect(since(2, "a")).toMatchObject({ isComplete: false, changes: [{ index: 1 }, { index: 3 }] });
    expect(since(9, "c")).toEqual({ kind: "changes", changes: [], isComplete: true });
  });

  test("says compacted instead of leaving a gap, also in the middle of an entry", () => {
    const fsm = withPrefixDeleted(2);
    expect(fsm.changes.size).toBe(2);
    expect(fsm.changes.changesSince({ index: 3 }, 100)).toEqual({ kind: "compacted", oldest: 4 });
    expect(places(fsm.changes.changesSince({ index: 4, sub: 0 }, 100))).toEqual(["4.1", "4.2"]);
  });

  test("keeps no more bytes than allowed", () => {
    const fsm = createKonsulFsm({ watchWindowBytes: 3000 });
    for (let i = 0; i < 50; i++) put(fsm, "key", 1000);
    expect(fsm.changes.size).toBe(2);
    expect(fsm.changes.sizeBytes).toBeLessThanOrEqual(3000);
    put(fsm, "key", 5000);
    expect(fsm.changes.size).toBe(0);
    expect(fsm.changes.sizeBytes).toBe(0);
    expect(fsm.changes.changesSince({ index: 50 }, 9)).toEqual({ kind: "compacted", oldest: 51 });
    expect(places(fsm.changes.changesSince({ index: 51 }, 9))).toEqual([]);
  });

  test("holds on to no value that was dropped, however large", () => {
    const fsm = createKonsulFsm({ watchWindowBytes: 1 << 20 });
    fullGC();
    const before = process.memoryUsage().external;
    for (let i = 0; i < 200; i++) put(fsm, "key", 1 << 16);
    fullGC();
    expect(process.memoryUsage().external - before).toBeLessThan(1 << 22);
    expect(fsm.changes.size).toBeGreaterThan(0);
  });

  test("keeps exactly the window over many changes", () => {
    const fsm = createKonsulFsm({ watchWindow: 700 });
    for (let i = 0; i < 3000; i++) put(fsm, `key/${i % 7}`);
    expect(fsm.changes.size).toBe(700);
    expect(fsm.changes.changesSince({ index: 2299 }, 1000)).toMatchObject({ kind: "compacted", oldest: 2301 });
    const since = fsm.changes.changesSince({ index: 2300 }, 1000);
    expect(since).toMatchObject({ kind: "changes", isComplete: true });
    expect(since.kind === "changes" ? since.changes.map((change) => change.index) : []).toEqual(
      Array.from({ length: 700 }, (_, i) => 2301 + i),
    );
  });
});

test("what is kept is what was told, whatever its size (seed 33)", () => {
  const random = createPrng(33);
  const fsm = createKonsulFsm({ watchWindow: 300 });
  const told: Change[] = [];
  fsm.changes.onChange((change) => told.push(change));
  for (const entry of randomLogOfAll(random, 700)) {
    const { index } = entry;
    const value = random.chance(0.1) ? new Uint8Array(random.between(0, 200_000)).fill(index) : undefined;
    const key = utf8("k/1");
    fsm.apply(value === undefined ? entry : commandEntry(index, { kind: "kv-set", key, value, flags: 7n }));
  }
  const kept = told.slice(-300);
  const before = told.at(-301);
  const read: Change[] = [];
  for (let isComplete = false; !isComplete;) {
    const since = fsm.changes.changesSince({ index: 0, ...(read.at(-1) ?? before) }, 1000);
    assert(since.kind === "changes", "The whole window must be there");
    read.push(...since.changes);
    ({ isComplete } = since);
  }
  expect(read).toEqual(kept);
  const kinds = new Set(kept.map((change) => `${change.kind} ${"table" in change ? change.table : ""}`));
  expect([...kinds].toSorted()).toEqual(["delete kv", "put kv"]);
});

describe("Changes.onChange()", () => {
  test("tells each change once the entry is applied, until it is ended", () => {
    const fsm = createKonsulFsm();
    const seen: [Change, number][] = [];
    const end = fsm.changes.onChange((change) => seen.push([change, fsm.appliedIndex]));
    put(fsm, "a");
    applyNext(fsm, { kind: "kv-delete", key: utf8("absent") });
    applyNext(fsm, { kind: "kv-delete", key: utf8("a") });
    end();
    put(fsm, "b");
    const row = { value: new Uint8Array(1), flags: 0n, createIndex: 1, modifyIndex: 1 };
    expect(seen).toEqual([
      [{ index: 1, sub: 0, kind: "put", table: "kv", key: utf8("a"), row }, 1],
      [{ index: 3, sub: 0, kind: "delete", table: "kv", key: utf8("a") }, 3],
    ]);
    expect(seen.every(([change]) => Object.isFrozen(change))).toBe(true);
  });

  test("tells everything even when the window is smaller than one entry", () => {
    const fsm = createKonsulFsm({ watchWindow: 1 });
    const seen: string[] = [];
    fsm.changes.onChange((change) => seen.push(`${change.index}.${change.sub}`));
    for (const name of ["a", "b"]) put(fsm, name);
    applyNext(fsm, { kind: "kv-delete-prefix", prefix: EMPTY_BYTES, limit: 9, whenMore: "refuse" });
    expect(seen).toEqual(["1.0", "2.0", "3.0", "3.1"]);
  });

  test("a restore is one reset, and what was before it is compacted", () => {
    const source = withPrefixDeleted(100);
    const fsm = createKonsulFsm();
    put(fsm, "other");
    const seen: Change[] = [];
    fsm.changes.onChange((change) => seen.push(change));
    restoreFrom(fsm, source);
    expect(seen).toEqual([{ kind: "reset", index: 4, sub: 0 }]);
    expect(fsm.changes.changesSince({ index: 3 }, 9)).toEqual({ kind: "compacted", oldest: 4 });
    expect(fsm.changes.changesSince({ index: 4, sub: 0 }, 9)).toMatchObject({ kind: "compacted" });
    expect(places(fsm.changes.changesSince({ index: 4 }, 9))).toEqual([]);
    expect(fsm.kv.hasChangedSince({ prefix: utf8("x") }, 3)).toBe(true);
    put(fsm, "new");
    expect(places(fsm.changes.changesSince({ index: 4 }, 9))).toEqual(["5.0"]);
  });

  test("whoever follows the changes ends with the state (seed 21)", () => {
    const fsm = createKonsulFsm();
    const copy = new Map<string, number>();
    fsm.changes.onChange((change) => {
      if (change.kind === "reset") copy.clear();
      else if (change.kind === "put") copy.set(Buffer.from(change.key).toString("hex"), change.row.modifyIndex);
      else expect(copy.delete(Buffer.from(change.key).toString("hex"))).toBe(true);
    });
    for (const entry of randomLog(createPrng(21), 500)) fsm.apply(entry);
    const all = [...fsm.kv.pairs({ prefix: EMPTY_BYTES })];
    const wanted = new Map(all.map((item) => [Buffer.from(item.key).toString("hex"), item.row.modifyIndex] as const));
    expect(copy).toEqual(wanted);
    expect(copy.size).toBeGreaterThan(3);
  });
});

test("the previous change of a key is found within the searched ones, across segments (seed 7)", () => {
  const random = createPrng(7);
  const fsm = createKonsulFsm({ watchWindow: 200 });
  const names = ["a", "ab", "b", "ba", "c/1", "d/1"];
  const written: { name: string; index: number }[] = [];
  for (let count = 0; count < 600; count += 1) {
    const name = random.pick(names);
    put(fsm, name, random.between(0, 10_000));
    written.push({ name, index: fsm.stateIndex });
    const [asked, index, searchedMax] = [random.pick(names), fsm.stateIndex + 1 - random.between(0, 220), count % 9];
    const earlier = written.slice(-200).filter((one) => one.index < index);
    const expected = earlier.slice(Math.max(0, earlier.length - searchedMax)).findLast((one) => one.name === asked);
    expect(fsm.changes.changeBefore(utf8(asked), index, searchedMax)?.index).toBe(expected?.index);
  }
});

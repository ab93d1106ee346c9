import { describe, expect, test } from "bun:test";
import { EMPTY_BYTES, fromUtf8, utf8 } from "../../base/index.ts";
import { createKonsulFsm } from "../index.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { applyNext } from "../testing/log.ts";
import { leaseNumber } from "./lease-number.ts";

const put = (key, value = "v", more = {}) => ({
  kind: "put",
  put: { key: utf8(key), value: utf8(value), lease: "", wantsBefore: false, ...more },
});
const one = (key) => ({ from: utf8(key), to: utf8(`${key}\0`) });
const remove = (range) => ({ kind: "delete", deletion: { ...range, wantsBefore: true } });
const any = { min: 0, max: 0 };
const read = (range) => ({
  kind: "read",
  read: {
    ...range,
    limit: 0,
    order: "none",
    by: "key",
    isCount: false,
    isNames: false,
    modified: any,
    created: any,
  },
});
const when = (of, is, number, range) => ({ ...range, of, is, number, value: EMPTY_BYTES });
const txn = (success, comparisons = [], failure = []) => ({ kind: "etcd-txn", comparisons, success, failure });
const keysOf = ({ found }) => found.pairs.map(({ key }) => fromUtf8(key));
const all = { from: utf8("a") };

test("the bytes of a transaction are those of its first release", () => {
  const command = txn([put("k")], [when("version", "equal", 0n, one("k"))], [{ kind: "txn", txn: txn([]) }]);
  const golden =
    "01d00100010000006b01020000006b000000000000000000000000000000010003000000707574010000006b01010000007601000000000001000300000074786e000000000000";
  expect(goldenProblems(command, golden)).toEqual([]);
});

const copy = (more = {}, comparisons = []) => ({
  kind: "etcd-copy",
  comparisons,
  copies: [{ key: utf8("k"), value: utf8("v"), lease: "", createIndex: 2, version: 3, ...more }],
});

test("the bytes of a copy are those of its first release", () => {
  expect(goldenProblems(copy(), "01d100000100010000006b01000000760000000002000000000000000300000000000000")).toEqual(
    [],
  );
});

test("a copy replaces both numbers of a key, if its comparisons hold and it is older than its entry", () => {
  const fsm = createKonsulFsm();
  for (let count = 0; count < 5; count += 1)
    applyNext(fsm, { kind: "kv-set", key: utf8("k"), value: EMPTY_BYTES, flags: 7n });
  const before = fsm.kv.get(utf8("k"));
  expect(applyNext(fsm, copy({ createIndex: fsm.stateIndex + 1 }))).toEqual({ kind: "etcd-refused", reason: "future" });
  expect(applyNext(fsm, copy({}, [when("version", "equal", 0n, one("k"))]))).toMatchObject({ hasSucceeded: false });
  expect(fsm.kv.get(utf8("k"))).toEqual(before);
  applyNext(fsm, copy());
  applyNext(fsm, copy({ version: 1 }));
  expect(fsm.kv.get(utf8("k"))).toEqual({ value: utf8("v"), flags: 7n, createIndex: 2, modifyIndex: fsm.stateIndex });
});

describe("a transaction of etcd's clients", () => {
  test("sees the state before it in its comparisons, and its own changes in its reads", () => {
    const fsm = createKonsulFsm();
    const isNew = when("version", "equal", 0n, one("b"));
    const inner = { kind: "txn", txn: { comparisons: [isNew], success: [put("c")], failure: [] } };
    const result = applyNext(fsm, txn([put("b"), read(all), inner, read(all)], [isNew]));
    expect(result).toMatchObject({ kind: "etcd-done", hasSucceeded: true, revision: fsm.stateIndex });
    expect([keysOf(result.found[1]), result.found[2].hasSucceeded, keysOf(result.found[3])]).toEqual([
      ["b"],
      true,
      ["b", "c"],
    ]);
  });

  test.each([
    ["no-lease", put("a", "v", { lease: "7" })],
    ["no-key", { kind: "put", put: { key: utf8("none"), lease: "", wantsBefore: false } }],
  ])("changes nothing if one operation cannot be done: %s", (reason, last) => {
    const fsm = createKonsulFsm();
    applyNext(fsm, txn([put("old")]));
    expect(applyNext(fsm, txn([remove(all), put("new"), last]))).toEqual({ kind: "etcd-refused", reason });
    expect([...fsm.kv.names({ prefix: EMPTY_BYTES })].map(fromUtf8)).toEqual(["old"]);
  });

  test("finds 64 MiB at most, also in what it wrote itself, and changes nothing above that", () => {
    const fsm = createKonsulFsm();
    const mebibyte = "v".repeat(1024 * 1024);
    const reads = (count, more = {}) =>
      Array.from({ length: count }, () => ({ kind: "read", read: { ...read(all).read, ...more } }));
    const refused = { kind: "etcd-refused", reason: "too-many" };
    expect(applyNext(fsm, txn([put("a", mebibyte), ...reads(65)]))).toEqual(refused);
    expect(applyNext(fsm, txn([put("a", mebibyte), ...reads(60), ...reads(60, { isCount: true })]))).toMatchObject({
      kind: "etcd-done",
    });
    expect(applyNext(fsm, txn([put("b"), { kind: "txn", txn: txn(reads(65)) }]))).toEqual(refused);
    expect([...fsm.kv.names({ prefix: EMPTY_BYTES })].map(fromUtf8)).toEqual(["a"]);
  });

  test("names the revision of the last change of any key, and not its own, if it changes nothing", () => {
    const fsm = createKonsulFsm();
    const { revision } = applyNext(fsm, txn([put("a")]));
    applyNext(fsm, { kind: "lease-grant", id: "7", ttlMs: 5000 });
    expect(applyNext(fsm, txn([remove(one("none")), read(all)]))).toMatchObject({ revision });
    expect(applyNext(fsm, txn([remove(all)]))).toMatchObject({ revision: fsm.stateIndex, found: [{ deleted: 1 }] });
  });
});

test("comparisons look at each field, and an absent key has zero in all but its value", () => {
  const fsm = createKonsulFsm();
  applyNext(fsm, { kind: "lease-grant", id: "7", ttlMs: 5000 });
  const { revision } = applyNext(fsm, txn([put("a", "1", { lease: "7" }), put("b")]));
  applyNext(fsm, txn([put("a", "2", { lease: "7" })]));
  const holds = (comparison) => applyNext(fsm, txn([], [comparison])).hasSucceeded;
  const a = one("a");
  expect(
    [
      when("version", "equal", 2n, a),
      when("created", "equal", BigInt(revision), a),
      when("modified", "greater", BigInt(revision), a),
      when("lease", "not-equal", 0n, a),
      { ...when("value", "less", 0n, a), value: utf8("3") },
      when("version", "less", 1n, one("none")),
    ].map(holds),
  ).toEqual([true, true, true, true, true, true]);
  expect([when("value", "not-equal", 0n, one("none")), when("lease", "equal", 7n, one("b"))].map(holds)).toEqual([
    false,
    false,
  ]);
});

test("reads are sorted, filtered, cut and counted as etcd does it", () => {
  const fsm = createKonsulFsm();
  for (const [key, value] of ["c2", "a3", "b1", "a4"]) applyNext(fsm, txn([put(key, value)]));
  const found = (more) => applyNext(fsm, txn([{ kind: "read", read: { ...read(all).read, ...more } }])).found[0].found;
  const keys = (more) => keysOf({ found: found(more) }).join("");
  expect(keys({ order: "descending" })).toBe("cba");
  expect(keys({ order: "ascending", by: "value" })).toBe("bca");
  expect(keys({ order: "descending", by: "version" })).toBe("abc");
  expect(keys({ order: "ascending", by: "created" })).toBe("cab");
  expect(keys({ order: "ascending", by: "modified" })).toBe("cba");
  expect(keys({ modified: { min: 3, max: 3 } })).toBe("b");
  expect(found({ limit: 1 })).toMatchObject({ count: 3, hasMore: true });
  expect(found({ isCount: true })).toMatchObject({ count: 3, pairs: [] });
  expect(found({ isNames: true, limit: 9 }).pairs.every(({ row }) => row.value.length === 0)).toBe(true);
});

test("a lease is a number for etcd's clients, also that of a key which expires by itself", () => {
  expect([undefined, "7", "-7"].map(leaseNumber)).toEqual([0n, 7n, -7n]);
  expect(leaseNumber("0000000f-0000-4000-8000-000000000000")).toBeGreaterThan(0n);
  expect(leaseNumber("xyz")).toBe(1n);
});

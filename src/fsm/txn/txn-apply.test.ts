import { describe, expect, test } from "bun:test";
import { EMPTY_BYTES, fromUtf8, utf8 } from "../../base/index.ts";
import { createKonsulFsm, type Change, type KonsulFsm, type TxnResult } from "../index.ts";
import { applyNext } from "../testing/log.ts";
import type { KeyOperation, KeyVerb, TxnError, TxnOperation } from "./txn-command.ts";

function operation(verb: KeyVerb, key: string, more: Partial<KeyOperation> = {}): KeyOperation {
  return { verb, key: utf8(key), value: EMPTY_BYTES, flags: 0n, index: 0, session: "", ...more };
}

function apply(fsm: KonsulFsm, ...operations: readonly TxnOperation[]): TxnResult {
  const result = applyNext(fsm, { kind: "txn", operations });
  if (result.kind !== "txn-done" && result.kind !== "txn-failed") throw new Error(`It came to ${result.kind}`);
  return result;
}

/** What a transaction gives, as `operation key=value` for each row, or its failures. */
function outcomeOf(result: TxnResult): unknown {
  if (result.kind === "txn-failed") return result.errors;
  return result.rows.flatMap((found) => {
    if (!("key" in found)) return [];
    const { operation: at, key, row } = found;
    return `${at} ${fromUtf8(key)}${row === undefined ? "" : `=${fromUtf8(row.value)}`}`;
  });
}

function failure(at: number, reason: TxnError["reason"], more: Partial<TxnError> = {}): TxnError {
  return { operation: at, reason, modifyIndex: 0, session: "", ...more };
}

/** Index 3: the keys `a` and `a/1`. Index 4: session `s` has locked `held`. */
function filled(): KonsulFsm {
  const fsm = createKonsulFsm();
  for (const id of ["s", "t"]) {
    applyNext(fsm, { kind: "session-create", id, terms: { name: "", ttlMs: 0, behavior: "release", lockDelayMs: 50 } });
  }
  apply(fsm, operation("set", "a", { value: utf8("x") }), operation("set", "a/1", { value: utf8("y") }));
  apply(fsm, operation("lock", "held", { session: "s" }));
  return fsm;
}

describe("an operation of a transaction", () => {
  const cases: readonly (readonly [string, TxnOperation, unknown])[] = [
    ["set gives the new row", operation("set", "new", { value: utf8("1") }), ["0 new=1"]],
    ["cas writes at the index of the key", operation("cas", "a", { index: 3, value: utf8("2") }), ["0 a=2"]],
    ["cas refuses another index", operation("cas", "a", { index: 2 }), [failure(0, "stale", { modifyIndex: 3 })]],
    ["cas with 0 makes a key", operation("cas", "new"), ["0 new="]],
    ["cas with 0 refuses a key that is there", operation("cas", "a"), [failure(0, "stale", { modifyIndex: 3 })]],
    ["get gives a key", operation("get", "a"), ["0 a=x"]],
    ["get refuses a missing key", operation("get", "none"), [failure(0, "absent")]],
    ["get-or-empty gives a missing key without a row", operation("get-or-empty", "none"), ["0 none"]],
    ["get-tree gives the keys in order", operation("get-tree", "a"), ["0 a=x", "0 a/1=y"]],
    ["get-tree gives nothing where nothing is", operation("get-tree", "none"), []],
    ["check-index gives the key", operation("check-index", "a", { index: 3 }), ["0 a=x"]],
    [
      "check-index refuses another index",
      operation("check-index", "a", { index: 4 }),
      [failure(0, "stale", { modifyIndex: 3 })],
    ],
    ["check-index refuses a missing key", operation("check-index", "none"), [failure(0, "absent")]],
    ["check-session gives the key", operation("check-session", "held", { session: "s" }), ["0 held="]],
    [
      "check-session names another holder",
      operation("check-session", "held", { session: "t" }),
      [failure(0, "held", { session: "s" })],
    ],
    ["check-session refuses a missing key", operation("check-session", "none"), [failure(0, "absent")]],
    ["check-not-exists gives nothing", operation("check-not-exists", "none"), []],
    ["check-not-exists refuses a key that is there", operation("check-not-exists", "a"), [failure(0, "exists")]],
    ["lock refuses a session that is not there", operation("lock", "a", { session: "u" }), [failure(0, "no-session")]],
    [
      "lock refuses a key that another session holds",
      operation("lock", "held", { session: "t" }),
      [failure(0, "held")],
    ],
    ["lock lets the holder write", operation("lock", "held", { session: "s", value: utf8("1") }), ["0 held=1"]],
    ["unlock refuses another session", operation("unlock", "held", { session: "t" }), [failure(0, "not-held")]],
    ["unlock refuses a key that nobody has locked", operation("unlock", "a"), [failure(0, "not-held")]],
    ["delete takes a missing key as done", operation("delete", "none"), []],
    [
      "delete-cas refuses another index",
      operation("delete-cas", "a", { index: 2 }),
      [failure(0, "stale", { modifyIndex: 3 })],
    ],
    ["delete-cas takes a missing key as done", operation("delete-cas", "none", { index: 2 }), []],
  ];

  test.each(cases)("%s", (_, one, wanted) => {
    const fsm = filled();
    const result = apply(fsm, one);
    if (one.verb.startsWith("get") || result.kind === "txn-failed") return expect(outcomeOf(result)).toEqual(wanted);
    // The other verbs return the row as it is stored, but without its value.
    const rows = result.rows.map((found) => ({ ...found, row: fsm.kv.get(found.key) }));
    expect(outcomeOf({ ...result, rows })).toEqual(wanted);
    for (const { row } of result.rows) expect(row.value).toHaveLength(0);
  });

  test("deletes the key, or all below it", () => {
    const fsm = filled();
    apply(fsm, operation("delete-cas", "a", { index: 3 }));
    expect(fsm.kv.get(utf8("a"))).toBeUndefined();
    apply(fsm, operation("delete-tree", "a"), operation("delete", "held"));
    expect(fsm.keyCount()).toBe(0);
  });

  test("sees what those before it did", () => {
    const fsm = filled();
    const result = apply(
      fsm,
      operation("set", "a/2", { value: utf8("z") }),
      operation("delete", "a"),
      operation("check-not-exists", "a"),
      operation("get-tree", "a"),
      operation("delete-tree", "a/"),
      operation("get-tree", "a"),
      operation("cas", "a/1", { value: utf8("new") }),
    );
    expect(outcomeOf(result)).toEqual(["0 a/2=", "3 a/1=y", "3 a/2=z", "6 a/1="]);
    expect(fsm.kv.get(utf8("a/1"))?.value).toEqual(utf8("new"));
  });
});

describe("a transaction", () => {
  test("that fails in its middle changes nothing, and names each failure", () => {
    const fsm = filled();
    const before = fsm.stateHash();
    const changes: Change[] = [];
    fsm.changes.onChange((change) => changes.push(change));
    const result = apply(
      fsm,
      operation("set", "new"),
      operation("get", "none"),
      operation("delete", "a"),
      operation("unlock", "held", { session: "t" }),
      operation("lock", "a/1", { session: "t" }),
    );
    expect(result).toEqual({ kind: "txn-failed", errors: [failure(1, "absent"), failure(3, "not-held")] });
    expect([fsm.stateHash(), changes]).toEqual([before, []]);
  });

  test("that writes what is there keeps the index of the key, and wakes no reader", () => {
    const fsm = filled();
    const same = operation("set", "a", { value: utf8("x") });
    expect(apply(fsm, same)).toMatchObject({ modifyIndex: 5, rows: [{ row: { modifyIndex: 3 } }] });
    expect(fsm.hasChangedSince({ key: utf8("a") }, 3)).toBe(false);
    apply(fsm, { ...same, flags: 1n });
    expect(fsm.kv.get(utf8("a"))).toMatchObject({ createIndex: 3, modifyIndex: 6, flags: 1n });
  });

  test("locks a key whose holder ended only after the delay, and changes nothing else until then", () => {
    const fsm = filled();
    applyNext(fsm, { kind: "session-destroy", id: "s" });
    const lock = operation("lock", "held", { session: "t" });
    expect(outcomeOf(apply(fsm, operation("get", "none"), lock))).toEqual([failure(1, "delayed")]);
    expect(outcomeOf(apply(fsm, operation("set", "held", { value: utf8("1") })))).toEqual(["0 held="]);
    while (fsm.appliedTime < 90) apply(fsm, operation("get", "a"));
    expect(apply(fsm, lock)).toMatchObject({ kind: "txn-done" });
    expect(fsm.kv.get(utf8("held"))?.lock).toMatchObject({ session: "t", count: 2 });
  });

  test("without writing verbs is answered from the state alone", () => {
    const fsm = filled();
    const operations = [operation("get", "a"), operation("check-not-exists", "none")];
    expect(outcomeOf(fsm.readOnlyTxn({ kind: "txn", operations }))).toEqual(["0 a=x"]);
    expect(fsm.appliedIndex).toBe(4);
  });

  test("touches at most 100,000 keys by all its prefixes together, as each node applies it in one go", () => {
    const fsm = createKonsulFsm();
    for (let number = 0; number < 800; number += 1) apply(fsm, operation("set", `k/${number}`));
    const gets = Array.from({ length: 125 }, () => operation("get-tree", "k/"));
    const result = apply(fsm, ...gets, operation("delete-tree", "k/"));
    expect(result).toEqual({ kind: "txn-failed", errors: [failure(125, "too-many")] });
    expect(fsm.keyCount()).toBe(800);
  });
});

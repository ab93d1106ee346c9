import { describe, expect, test } from "bun:test";
import { createPrng, utf8 } from "../../base/index.ts";
import { createKonsulFsm, decodeCommand, encodeCommand, UndecodableCommand, type Command } from "../index.ts";
import { commandEntry, drain, restoreFrom } from "../testing/log.ts";

const HOUR_MS = 3_600_000;

function once(key: string, command: Command): Command {
  return { kind: "once", key, command: encodeCommand(command) };
}

function put(value: string): Command {
  return { kind: "kv-set", key: utf8("k"), value: utf8(value), flags: 7n };
}

test("the bytes of once are those of version 1, around those of the inner command", () => {
  const inner = encodeCommand(put("v"));
  const bytes = encodeCommand(once("c", put("v")));
  const size = inner.length.toString(16).padStart(2, "0");
  expect(Buffer.from(bytes).toString("hex")).toBe(`01700100000063${size}000000${Buffer.from(inner).toString("hex")}`);
  expect(decodeCommand(bytes)).toEqual(once("c", put("v")));
  expect(() => decodeCommand(encodeCommand({ kind: "once", key: "c", command: utf8("nonsense") }))).toThrow(
    UndecodableCommand,
  );
  expect(() => decodeCommand(encodeCommand(once("a", once("b", put("v")))))).toThrow(UndecodableCommand);
});

describe("a command that is repeated under its key", () => {
  test("has its effect once, and gives the first result", () => {
    const fsm = createKonsulFsm();
    const txn: Command = { kind: "kv-txn", operations: [{ op: "get", key: utf8("k") }] };
    const first = fsm.apply(commandEntry(1, once("a", put("1"))));
    fsm.apply(commandEntry(2, put("2")));
    expect(fsm.apply(commandEntry(3, once("a", put("1"))))).toEqual(first);
    expect(fsm.kv.get(utf8("k"))?.value).toEqual(utf8("2"));
    expect(fsm.apply(commandEntry(4, once("a", put("other"))))).toEqual({ kind: "once-mismatch" });
    const read = fsm.apply(commandEntry(5, once("t", txn)));
    fsm.apply(commandEntry(6, put("3")));
    // Bytes and big integers come back as they were.
    expect(fsm.apply(commandEntry(7, once("t", txn)))).toEqual(read);
  });

  test("is a new one after an hour", () => {
    const fsm = createKonsulFsm();
    fsm.apply({ ...commandEntry(1, once("a", put("1"))), time: 0 });
    fsm.apply({ ...commandEntry(2, put("2")), time: HOUR_MS - 1 });
    fsm.apply({ ...commandEntry(3, once("a", put("1"))), time: HOUR_MS - 1 });
    expect(fsm.kv.get(utf8("k"))?.value).toEqual(utf8("2"));
    fsm.apply({ ...commandEntry(4, once("a", put("1"))), time: HOUR_MS });
    expect(fsm.kv.get(utf8("k"))).toMatchObject({ value: utf8("1"), modifyIndex: 4 });
  });

  test("is forgotten with the first command of any kind an hour later", () => {
    const fsm = createKonsulFsm();
    fsm.apply({ ...commandEntry(1, put("1")), time: 0 });
    const { length } = drain(fsm.freeze()).bytes;
    fsm.apply({ ...commandEntry(2, once("a", put("1"))), time: 0 });
    fsm.apply({ ...commandEntry(3, put("1")), time: HOUR_MS });
    expect(drain(fsm.freeze()).bytes).toHaveLength(length);
  });

  test("is forgotten with some thousand others at a time, the same ones on a node that was restored, and is a new one meanwhile", () => {
    const fsm = createKonsulFsm();
    // A thousand in each moment, and those of one moment are not in the order of their keys.
    for (let index = 1; index <= 3000; index += 1) {
      fsm.apply({ ...commandEntry(index, once(`${index * 7}`, put("1"))), time: Math.floor((index - 1) / 1000) });
    }
    const restored = createKonsulFsm();
    restoreFrom(restored, fsm);
    const sizes = [fsm.stateBytes()];
    for (let index = 3001; index <= 3004; index += 1) {
      for (const one of [fsm, restored])
        one.apply({ ...commandEntry(index, once("17500", put("2"))), time: HOUR_MS * 2 });
      sizes.push(fsm.stateBytes());
      expect(restored.stateHash()).toBe(fsm.stateHash());
    }
    expect(fsm.kv.get(utf8("k"))).toMatchObject({ value: utf8("2"), modifyIndex: 3001 });
    expect(new Set(sizes).size).toBe(sizes.length - 1);
  });

  test("is told to be done where the first result was too large to be kept, and the state can be restored", () => {
    const fsm = createKonsulFsm();
    const value = new Uint8Array(512 * 1024).fill(7);
    const key = utf8("large");
    fsm.apply(commandEntry(1, { kind: "kv-set", key, value, flags: 0n }));
    const reads = Array.from({ length: 40 }, () => ({ op: "get", key }) as const);
    const txn: Command = {
      kind: "kv-txn",
      operations: [{ op: "set", key: utf8("k"), value: utf8("1"), flags: 0n }, ...reads],
    };

    expect(fsm.apply(commandEntry(2, once("a", txn))).kind).toBe("kv-txn");
    fsm.apply(commandEntry(3, put("2")));
    expect(fsm.apply(commandEntry(4, once("a", txn)))).toEqual({ kind: "once-done" });

    expect(fsm.kv.get(utf8("k"))?.value).toEqual(utf8("2"));
    expect(fsm.stateBytes()).toBeLessThan(value.length + 10_000);
    const other = createKonsulFsm();
    restoreFrom(other, fsm, 128 * 1024);
    expect(other.stateHash()).toBe(fsm.stateHash());
  });

  test("loses its result when a value in it is erased, also on a node that was restored", () => {
    const read = (key: string): Command => once(key, { kind: "kv-txn", operations: [{ op: "get", key: utf8(key) }] });
    const set = (key: string): Command => ({ kind: "kv-set", key: utf8(key), value: utf8("v"), flags: 0n });
    const keys = ["app/past", "app/current", "other"];
    const fsm = createKonsulFsm();
    const commands = [...keys.map(set), ...keys.map(read), set("app/past"), set("other")];
    const results = commands.map((command, at) => fsm.apply(commandEntry(at + 1, command)));
    const restored = createKonsulFsm();
    restoreFrom(restored, fsm);

    for (const node of [fsm, restored]) {
      node.apply(commandEntry(9, { kind: "history-purge", key: utf8("app/"), isPrefix: true }));
      const repeated = keys.map((key, at) => node.apply(commandEntry(10 + at, read(key))));
      expect(repeated).toEqual([{ kind: "once-done" }, results[4], results[5]]);
    }
    expect(restored.stateHash()).toBe(fsm.stateHash());
  });

  test("is known after a snapshot, and gets old there in the same order", () => {
    const prng = createPrng(3);
    const entries = Array.from({ length: 80 }, (_, at) => {
      const command = once(prng.pick(["a", "b", "c", "d"]), put(prng.pick(["1", "2"])));
      return { ...commandEntry(at + 1, command), time: at * 200_000 };
    });
    const whole = createKonsulFsm();
    for (const entry of entries) whole.apply(entry);
    for (let cut = 0; cut <= entries.length; cut += 9) {
      const first = createKonsulFsm();
      for (const entry of entries.slice(0, cut)) first.apply(entry);
      const second = createKonsulFsm();
      restoreFrom(second, first);
      for (const entry of entries.slice(cut)) second.apply(entry);
      expect(Buffer.from(drain(second.freeze()).bytes).equals(drain(whole.freeze()).bytes)).toBe(true);
    }
  });
});

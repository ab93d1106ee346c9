import { expect, test } from "bun:test";
import { utf8 } from "../base/index.ts";
import { goldenProblems } from "./testing/golden-bytes.ts";
import { createKonsulFsm, encodeCommand, UndecodableCommand, decodeCommand } from "./index.ts";
import { applyNext } from "./testing/log.ts";

const SET = { kind: "kv-set", key: utf8("a"), value: utf8("1"), flags: 0n };
const command = encodeCommand(SET);

test("the bytes of authored are those of cluster version 3", () => {
  const inner = Buffer.from(command).toString("hex");
  const size = Buffer.of(command.length, 0, 0, 0).toString("hex");
  expect(goldenProblems({ kind: "authored", by: "me", command }, `01 b0 02000000 6d65 ${size} ${inner}`)).toEqual([]);
});

test("an authored command does what it does alone, and tells its author to whoever follows", () => {
  const [alone, authored] = [createKonsulFsm(), createKonsulFsm()];
  const entries = [];
  authored.follow({ entry: (entry) => entries.push(entry), row: () => undefined, applied: () => undefined });
  const once = encodeCommand({ kind: "once", key: "k", command });
  for (const inner of [command, once, once]) {
    const result = applyNext(alone, decodeCommand(inner));
    expect(applyNext(authored, { kind: "authored", by: "me", command: inner })).toEqual(result);
  }
  expect(authored.stateHash()).toBe(alone.stateHash());
  expect(entries.map(({ index, by }) => [index, by])).toEqual([
    [1, "me"],
    [2, "me"],
    [3, "me"],
  ]);
});

test("authored-as also tells the subject, in the bytes of cluster version 5", () => {
  const subject = { method: "m", name: "n" };
  const as = { kind: "authored-as", by: "me", subject, command };
  const inner = `${Buffer.of(command.length, 0, 0, 0).toString("hex")} ${Buffer.from(command).toString("hex")}`;
  expect(goldenProblems(as, `01 b1 02000000 6d65 01000000 6d 01000000 6e ${inner}`)).toEqual([]);
  const fsm = createKonsulFsm();
  const entries = [];
  fsm.follow({ entry: (entry) => entries.push(entry), row: () => undefined, applied: () => undefined });
  expect(applyNext(fsm, as)).toEqual(applyNext(createKonsulFsm(), SET));
  expect(entries).toMatchObject([{ by: "me", subject }]);
  const outer = encodeCommand({ kind: "authored", by: "you", command: encodeCommand(as) });
  expect(() => decodeCommand(outer)).toThrow(UndecodableCommand);
});

test("an authored command holds no other one, nor does one that is done once", () => {
  const authored = encodeCommand({ kind: "authored", by: "me", command });
  for (const outer of [
    { kind: "authored", by: "you", command: authored },
    { kind: "once", key: "k", command: authored },
  ])
    expect(() => decodeCommand(encodeCommand(outer))).toThrow(UndecodableCommand);
});

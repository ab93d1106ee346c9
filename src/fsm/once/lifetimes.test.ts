import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { utf8 } from "../../base/index.ts";
import {
  createKonsulFsm,
  decodeCommand,
  decodeEntryData,
  encodeCommand,
  UndecodableCommand,
  writerOf,
} from "../index.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { applyAt, copyOf } from "../testing/switched-restore.ts";

const HOUR_MS = 3_600_000;
const put = encodeCommand({ kind: "kv-set", key: utf8("k"), value: utf8("v"), flags: 0n });
const once = (key: string, keptMs: number, command = put) =>
  keptMs === HOUR_MS ? { kind: "once", key, command } : { kind: "once-for", key, keptMs, command };

test("the bytes of once-for are those of cluster version 8, and it wraps no other such command", () => {
  const inner = encodeCommand({ kind: "registry-convert" });
  expect(goldenProblems(once("c", 70_000, inner), "01 71 01000000 63 70110100 02000000 0183")).toEqual([]);
  for (const [outer, within] of [
    [10_000, HOUR_MS],
    [HOUR_MS, 10_000],
  ]) {
    const nested = encodeCommand(once("a", outer, encodeCommand(once("b", within))));
    expect(() => decodeCommand(nested)).toThrow(UndecodableCommand);
  }
});

test("a result lasts for its own lifetime or that of a retry for the hour, and is then credited to its token", async () => {
  await forSeeds(20, (random) => {
    const fsm = createKonsulFsm();
    applyAt(fsm, { kind: "acl-index-keep" });
    applyAt(fsm, decodeCommand(put));
    let joiner = copyOf(fsm);
    const grown = new Map();
    fsm.onGrowth(({ by }, bytes) => by && grown.set(by, (grown.get(by) ?? 0) + bytes));
    const model = new Map();
    const apply = (command, time) => {
      const result = applyAt(fsm, command, time);
      expect([applyAt(joiner, command, time), joiner.stateHash()]).toEqual([result, fsm.stateHash()]);
      return result;
    };
    for (let step = 0; step < 60; step += 1) {
      const time = fsm.appliedTime + random.pick([0, 1, 9999, 10_000, 60_000, HOUR_MS / 2]);
      const [by, keptMs] = [random.pick(["a", "b"]), random.pick([10_000, 70_000, HOUR_MS])];
      const key = `${by}:${random.between(0, 3)}`;
      const known = model.get(key)?.until > time ? model.get(key) : undefined;
      const { modifyIndex } = apply({ kind: "authored", by, command: encodeCommand(once(key, keptMs)) }, time);
      expect(modifyIndex).toBe(known?.modifyIndex ?? fsm.appliedIndex);
      if (known === undefined || (keptMs === HOUR_MS && known.keptMs < HOUR_MS))
        model.set(key, { modifyIndex, keptMs, until: time + keptMs });
      for (const [one, { until }] of model) expect(fsm.hasResultOf(one)).toBe(until > time);
      if (random.chance(0.2)) joiner = copyOf(fsm);
    }
    apply({ kind: "registry-convert" }, fsm.appliedTime + HOUR_MS);
    expect(Object.fromEntries(grown)).toEqual({ a: 0, b: 0 });
  });
});

test("a proposal is decoded with its writer, unless a later release has encoded it", () => {
  const entry = decodeEntryData(
    encodeCommand({ kind: "authored", by: "a", command: encodeCommand(once("k", 10_000)) }),
  );
  expect([entry.command.kind, writerOf(entry).by, decodeEntryData(Uint8Array.of(1, 0x7f))]).toEqual([
    "once-for",
    "a",
    undefined,
  ]);
});

import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { BackupRows, createKonsulFsm, encodeCommand, INDEX_MARGIN, readState } from "../../fsm/index.ts";
import { keepLeases } from "./keepers.ts";

test("an expiry that is applied after a restore deletes no restored key", () => {
  const fsm = createKonsulFsm();
  const apply = (command) =>
    fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time: 0, data: encodeCommand(command) });
  const key = utf8("a");
  apply({ kind: "lease-put", id: "l", ttlMs: 1000, key, value: key, flags: 0n });
  const [frozen, rows] = [fsm.freeze(), new BackupRows(readState)];
  const batches = [...rows.part(frozen.next(1e6))];
  batches.push(...rows.end({ ...frozen.moment, stateHash: frozen.stateHash, hashVersion: frozen.hashVersion }));

  let now = 0;
  const due = [];
  const clock = { now: () => now, at: (_, run) => (due.push(run), { cancel: () => undefined }) };
  const proposed = [];
  const write = async (command) => (proposed.push(command), new Promise(() => undefined));
  keepLeases(fsm, { clock, leadingTerm: () => 1, confirm: async () => undefined, write });
  for (; now < 5000; now += 200) for (const run of due.splice(0)) run();
  expect(proposed).toMatchObject([{ kind: "lease-expire", ids: ["l"] }]);

  apply({ kind: "restore-stage", id: "r", stamp: fsm.stateIndex + INDEX_MARGIN });
  for (const [number, batch] of batches.entries()) apply({ id: "r", number, ...batch });
  apply({ kind: "restore-finish", id: "r", count: batches.length });
  apply(proposed[0]);
  expect(fsm.kv.get(key)).toMatchObject({ lease: "l" });
});

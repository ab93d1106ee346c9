import { expect, test } from "bun:test";
import { fromUtf8, runAll, utf8 } from "../../base/index.ts";
import { createKonsulFsm, readState } from "../index.ts";
import { readKvRow } from "../kv/kv-row.ts";
import { applyNext, drain } from "../testing/log.ts";
import { BackupRows } from "./backup-rows.ts";

const KEYS = 1;

function stateWith(entries) {
  const fsm = createKonsulFsm();
  for (const [key, value] of Object.entries(entries))
    applyNext(fsm, { kind: "kv-set", key: utf8(key), value: utf8(value), flags: 0n });
  return fsm;
}

test("whoever follows hears of a restore which rows really differ, though all have new indexes", () => {
  const [fsm, source] = [stateWith({ a: "1", b: "1", c: "1" }), stateWith({ b: "1", c: "2", d: "1" })];
  let later;
  const rows = [];
  fsm.follow({
    entry: () => undefined,
    row: () => undefined,
    takeBack: () => undefined,
    applied: () => undefined,
    replaced: (index, differences) => {
      later = () => runAll(differences((...row) => rows.push([index, ...row])));
    },
  });
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const reader = new BackupRows(readState);
  const claim = { ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion };
  const batches = [...reader.part(bytes), ...reader.end(claim)];
  applyNext(fsm, { kind: "restore-stage", id: "r", stamp: 1000 });
  for (const [number, batch] of batches.entries()) applyNext(fsm, { kind: "restore-rows", id: "r", number, ...batch });
  applyNext(fsm, { kind: "restore-finish", id: "r", count: batches.length });
  // What changes meanwhile is no part of the restore.
  applyNext(fsm, { kind: "kv-set", key: utf8("b"), value: utf8("3"), flags: 0n });
  later();
  const valueOf = (row) => row && fromUtf8(readKvRow(row).value);
  const found = rows
    .filter(([, table]) => table === KEYS)
    .map(([index, , key, before, after]) => [index, fromUtf8(key), valueOf(before?.rest()), valueOf(after)]);
  expect(found).toEqual([
    [1000, "a", "1", undefined],
    [1000, "c", "1", "2"],
    [1000, "d", undefined, "1"],
  ]);
});

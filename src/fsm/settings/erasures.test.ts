import { expect, test } from "bun:test";
import { fromUtf8, utf8 } from "../../base/index.ts";
import { encodeCommand } from "../commands.ts";
import { createKonsulFsm, readState } from "../konsul-fsm.ts";
import { BackupRows } from "../restore/backup-rows.ts";
import { applyNext, drain } from "../testing/log.ts";

const erase = (fsm, key) => applyNext(fsm, { kind: "history-erase", key: utf8(key), isPrefix: false });
const keysOf = (fsm) => fsm.erasures().map(({ key }) => fromUtf8(key));

test("the command keeps its bytes", () => {
  expect(encodeCommand({ kind: "history-erase", key: utf8("a"), isPrefix: true }).toHex()).toBe("01e0010000006101");
  expect(encodeCommand({ kind: "history-purge", key: utf8("a"), isPrefix: true }).toHex()).toBe("01e1010000006101");
});

test("the state keeps the last thousand erasures", () => {
  const fsm = createKonsulFsm();
  for (let at = 0; at < 1002; at += 1) erase(fsm, `${at}`);
  expect(keysOf(fsm)).toEqual(Array.from({ length: 1000 }, (_, at) => `${at + 2}`));
});

test("a restore keeps the cluster's erasures for servers that are down, and takes none from the backup", () => {
  const [fsm, source] = [createKonsulFsm(), createKonsulFsm()];
  erase(fsm, "own");
  for (const key of ["foreign", "foreign too"]) erase(source, key);
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const rows = new BackupRows(readState);
  const claim = { ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion };
  const batches = [...rows.part(bytes), ...rows.end(claim)];
  applyNext(fsm, { kind: "restore-stage", id: "r", stamp: 100 });
  for (const [number, batch] of batches.entries()) applyNext(fsm, { id: "r", number, ...batch });
  expect(applyNext(fsm, { kind: "restore-finish", id: "r", count: batches.length }).kind).toBe("restore-done");
  expect(keysOf(fsm)).toEqual(["own"]);
});

import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { encodeCommand } from "../commands.ts";
import { createKonsulFsm } from "../konsul-fsm.ts";
import { applyNext, drain } from "../testing/log.ts";
import { ETCD_COMPACTED } from "./settings-row.ts";

const advance = (fsm, to) => applyNext(fsm, { kind: "settings-advance-index", to });
const indexes = (fsm) => [fsm.stateIndex, fsm.keysChangedAt, fsm.settings(ETCD_COMPACTED)];

test("the command keeps its bytes", () => {
  expect(encodeCommand({ kind: "settings-advance-index", to: 258 }).toHex()).toBe("01420201000000000000");
});

test("the index rises, never falls, and survives a snapshot", () => {
  const [fsm, copy] = [createKonsulFsm(), createKonsulFsm()];
  applyNext(fsm, { kind: "kv-set", key: utf8("a"), value: utf8("1"), flags: 0n });
  advance(fsm, 1000);
  expect(fsm.logIndexOf(fsm.acl.changedIndex)).toBe(2);
  advance(fsm, 10);
  expect(indexes(fsm)).toEqual([1001, 1000, "1000"]);
  const frozen = fsm.freeze();
  const { bytes, hash } = drain(frozen);
  copy.restoreStart();
  copy.restorePart(bytes);
  copy.restoreEnd({ ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion });
  expect(indexes(copy)).toEqual(indexes(fsm));
});

test("it is rejected during a restore", () => {
  const fsm = createKonsulFsm();
  applyNext(fsm, { kind: "restore-stage", id: "r", stamp: 100 });
  expect([advance(fsm, 1000).kind, fsm.stateIndex]).toEqual(["settings-stale", 2]);
});

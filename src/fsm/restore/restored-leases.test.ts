import { expect, test } from "bun:test";
import { fromUtf8, utf8 } from "../../base/index.ts";
import { createKonsulFsm, INDEX_MARGIN, readState } from "../index.ts";
import { applyNext, drain, restoreFrom } from "../testing/log.ts";
import { BackupRows } from "./backup-rows.ts";

function stateWith(...names) {
  const fsm = createKonsulFsm();
  applyNext(fsm, { kind: "kv-set", key: utf8("plain"), value: utf8("1"), flags: 0n });
  for (const id of names)
    applyNext(fsm, { kind: "lease-put", id, ttlMs: 5000, key: utf8(id), value: utf8("1"), flags: 0n });
  return fsm;
}

function restoreOf(source) {
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const rows = new BackupRows(readState);
  const claim = { ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion };
  const batches = [...rows.part(bytes), ...rows.end(claim)];
  const commands = [
    { kind: "restore-stage", id: "r", stamp: 2 * INDEX_MARGIN },
    ...batches.map((batch, number) => ({ id: "r", number, ...batch })),
    { kind: "restore-finish", id: "r", count: batches.length },
  ];
  return { commands };
}

const keysOf = (fsm) => [...fsm.kv.pairs({ prefix: utf8("") })].map(({ key }) => fromUtf8(key));

test("leases come back with their keys, wherever in the restore a server installs a snapshot", () => {
  const { commands } = restoreOf(stateWith("a", "b", "c"));
  for (const split of commands.keys()) {
    const [first, second] = [stateWith("a", "old"), stateWith("other")];
    for (const command of commands.slice(0, split)) applyNext(first, command);
    restoreFrom(second, first);
    for (const fsm of [first, second]) {
      for (const command of commands.slice(split)) applyNext(fsm, command);
      expect(
        fsm.leases
          .list()
          .toArray()
          .map(({ id, row }) => [id, row.ttlMs]),
      ).toEqual(["a", "b", "c"].map((id) => [id, 5000]));
      applyNext(fsm, { kind: "lease-revoke", ids: ["a", "old"] });
      applyNext(fsm, { kind: "kv-delete", key: utf8("b") });
      expect([keysOf(fsm), fsm.leases.count, fsm.stagedBytes()]).toEqual([["c", "plain"], 1, 0]);
    }
    expect(second.stateHash()).toBe(first.stateHash());
  }
});

test("restore-rows still ignores leases, so that an old log gives the same state", () => {
  const fsm = stateWith("old");
  for (const command of restoreOf(stateWith("a")).commands)
    applyNext(fsm, "rows" in command ? { ...command, kind: "restore-rows" } : command);
  expect([fsm.kv.get(utf8("a")), fsm.leases.count]).toEqual([expect.not.objectContaining({ lease: "a" }), 0]);
});

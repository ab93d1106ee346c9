import { describe, expect, test } from "bun:test";
import { fromUtf8, utf8 } from "../../base/index.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { createKonsulFsm, encodeCommand } from "../index.ts";
import { applyNext, restoreFrom } from "../testing/log.ts";

const key = utf8("k");
const put = { kind: "lease-put", id: "l", ttlMs: 5000, key, value: utf8("v"), flags: 0n };
const keysOf = (fsm, id = "l") => fsm.leases.keysOf(id).map(fromUtf8);

test.each([
  [{ kind: "lease-grant", id: "l", ttlMs: 5 }, "01 c0 01000000 6c 0500000000000000"],
  [{ kind: "lease-expire", ids: ["l"] }, "01 c3 0100 01000000 6c 00"],
  [{ kind: "lease-revoke", ids: ["l"] }, "01 c1 0100 01000000 6c 00"],
  [{ kind: "lease-revoke", ids: ["l"], seenAt: 3 }, "01 c1 0100 01000000 6c 01 0300000000000000"],
  [
    { ...put, ttlMs: 5, cas: 2 },
    "01 c2 01000000 6c 0500000000000000 01000000 6b 01000000 76 0000000000000000 01 0200000000000000",
  ],
])("the bytes of the commands are those of cluster version 3", (command, golden) => {
  expect(goldenProblems(command, golden)).toEqual([]);
});

test("a lease remembers the first key of its owner, which is no renewal, and a snapshot has both", () => {
  const [fsm, restored, told] = [createKonsulFsm(), createKonsulFsm(), []];
  const grant = { kind: "lease-grant-owned", id: "7", ttlMs: 5, owner: "o" };
  expect(goldenProblems(grant, "01 c4 01000000 37 0500000000000000 01000000 6f")).toEqual([]);
  applyNext(fsm, grant);
  expect(applyNext(fsm, { ...grant, owner: "other" })).toEqual({ kind: "lease-exists" });
  fsm.leases.onChange((id) => told.push(id));
  for (const [by, name] of [
    ["other", "a"],
    ["o", "b"],
    ["o", "c"],
  ]) {
    const success = [{ kind: "put", put: { key: utf8(name), value: key, lease: "7", wantsBefore: false } }];
    const command = encodeCommand({ kind: "etcd-txn", comparisons: [], success, failure: [] });
    applyNext(fsm, { kind: "authored", by, command });
    applyNext(fsm, { kind: "kv-delete", key: utf8(name) });
  }
  restoreFrom(restored, fsm);
  expect([restored.leases.get("7")?.owner, told]).toEqual([{ name: "o", firstKey: utf8("b") }, []]);
  expect(restored.stateHash()).toBe(fsm.stateHash());
});

describe("a key with a lease", () => {
  test("goes when the lease ends, also on a node that was restored from a snapshot", () => {
    const [fsm, restored] = [createKonsulFsm(), createKonsulFsm()];
    expect(applyNext(fsm, put)).toMatchObject({ kind: "kv-set" });
    restoreFrom(restored, fsm);
    for (const one of [fsm, restored]) {
      expect([keysOf(one), one.leases.get("l")?.endsAt]).toEqual([["k"], 5010]);
      expect(applyNext(one, { kind: "lease-revoke", ids: ["l", "none"] })).toMatchObject({ ended: 1, keys: 1 });
      expect([one.kv.get(key), one.leases.count]).toEqual([undefined, 0]);
    }
    expect(restored.stateHash()).toBe(fsm.stateHash());
  });

  test("stays if it was written after somebody looked at what may be deleted", () => {
    const fsm = createKonsulFsm();
    applyNext(fsm, put);
    const seenAt = fsm.stateIndex;
    applyNext(fsm, { ...put, key: utf8("other") });
    for (const id of ["l", "none"]) applyNext(fsm, { kind: "lease-revoke", ids: [id], seenAt });
    expect(applyNext(fsm, { kind: "lease-revoke", ids: ["l"], seenAt })).toEqual({ kind: "lease-changed" });
    expect(keysOf(fsm)).toEqual(["k", "other"]);
    expect(applyNext(fsm, { kind: "lease-revoke", ids: ["l"], seenAt: seenAt + 1 })).toMatchObject({ keys: 2 });
  });

  test("takes its own lease with it when it is deleted, and leaves one that was granted", () => {
    const fsm = createKonsulFsm();
    applyNext(fsm, { kind: "lease-grant", id: "7", ttlMs: 5000 });
    const attached = { key, value: key, lease: "7", wantsBefore: false };
    const txn = { kind: "etcd-txn", comparisons: [], success: [{ kind: "put", put: attached }], failure: [] };
    for (const write of [txn, put]) {
      applyNext(fsm, write);
      applyNext(fsm, { kind: "kv-delete", key });
      expect(
        fsm.leases
          .list()
          .toArray()
          .map(({ id }) => id),
      ).toEqual(["7"]);
    }
  });

  test("stays for good once it is set without one, and gets a new one with each write that has one", () => {
    const fsm = createKonsulFsm();
    applyNext(fsm, put);
    applyNext(fsm, { ...put, id: "m" });
    expect([
      fsm.leases
        .list()
        .toArray()
        .map(({ id }) => id),
      keysOf(fsm, "m"),
    ]).toEqual([["m"], ["k"]]);
    applyNext(fsm, { kind: "kv-set", key, value: utf8("w"), flags: 0n });
    expect(fsm.leases.count).toBe(0);
    applyNext(fsm, { kind: "lease-revoke", ids: ["m"] });
    expect(fsm.kv.get(key)).toMatchObject({ version: 3 });
    expect(applyNext(fsm, { ...put, cas: 0 })).toMatchObject({ kind: "cas-conflict" });
  });
});

test("the versions of a key are counted from cluster version 3 on, and begin anew with the key", () => {
  const fsm = createKonsulFsm();
  const set = () => {
    applyNext(fsm, { kind: "kv-set", key, value: key, flags: 0n });
    return fsm.kv.get(key)?.version;
  };
  expect([set(), set()]).toEqual([undefined, undefined]);
  applyNext(fsm, { kind: "acl-index-keep" });
  expect([set(), set()]).toEqual([2, 3]);
  applyNext(fsm, { kind: "kv-delete", key });
  expect([set(), set()]).toEqual([undefined, 2]);
});

test("a moment of the leases is not changed by later entries", () => {
  const fsm = createKonsulFsm();
  for (const id of ["1", "2"]) applyNext(fsm, { kind: "lease-grant", id, ttlMs: 5000 });
  const moment = fsm.leases.list();
  applyNext(fsm, { kind: "lease-revoke", ids: ["1"] });
  applyNext(fsm, { kind: "lease-grant", id: "3", ttlMs: 5000 });
  expect(Array.from(moment, ({ id }) => id)).toEqual(["1", "2"]);
  expect(
    fsm.leases
      .list()
      .toArray()
      .map(({ id }) => id),
  ).toEqual(["2", "3"]);
});

import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { COMMAND_SINCE } from "../../fsm/index.ts";
import { isAcceptedWhenFull } from "./full-state.ts";

const state = { kv: { valueBytesOf: () => 2000 }, acl: { detail: () => undefined } };
const key = utf8("a");

test("every command has a rule, and a full cluster accepts each that is named as a removal", () => {
  const fields = { operations: [], success: [], failure: [], changes: [], key, value: key, detail: "" };
  const rejected = Object.keys(COMMAND_SINCE).filter((kind) => !isAcceptedWhenFull({ kind, ...fields }, state));
  const removal = /delete|remove|destroy|deregister|revoke|expire|release|return|sweep|erase|purge|abort/;
  expect(rejected).toContain("kv-set");
  expect(rejected.filter((kind) => removal.test(kind))).toEqual([]);
});

test("a transaction that deletes an existing key may set one other, which grows by at most 16 bytes", () => {
  const get = (name) => (Buffer.from(name).toString() === "missing" ? undefined : {});
  const accepts = (...operations) => isAcceptedWhenFull({ kind: "kv-txn", operations }, { kv: { ...state.kv, get } });
  const set = (name, bytes = 2016) => ({ op: "set", key: utf8(name), value: new Uint8Array(bytes) });
  const remove = (name) => ({ op: "delete", key: utf8(name) });
  expect(accepts(set("record"), remove("missing"), remove("a"))).toBe(true);
  expect([
    accepts(set("record", 2017), remove("a")),
    accepts(set("missing", 1), remove("a")),
    accepts(set("record"), set("other"), remove("a")),
    accepts(set("record"), remove("missing")),
    accepts(remove("record"), set("record")),
    accepts(set("record")),
  ]).not.toContain(true);
});

test("the list of a semaphore may only shrink", () => {
  const accepts = (changes) => {
    const cas = { verb: "cas", key, value: key, index: 5, flags: 0xe0f6_9a2b_aa41_4de0n, ...changes };
    return isAcceptedWhenFull({ kind: "txn", operations: [cas] }, state);
  };
  const others = [{ value: new Uint8Array(2000) }, { index: 0 }, { flags: 0n }, { verb: "set" }];
  expect([accepts({}), ...others.map(accepts)]).toEqual([true, false, false, false, false]);
});

test("a token may be edited, but not created or given large details", () => {
  const accepts = (changes) => {
    const edit = { kind: "acl-token-write", accessor: "a", detail: "{}", ...changes };
    return isAcceptedWhenFull({ kind: "access-edit", changes: [edit] }, state);
  };
  expect([{}, { secretHash: "0" }, { detail: "x".repeat(1025) }].map(accepts)).toEqual([true, false, false]);
});

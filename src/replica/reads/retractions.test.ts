import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand, ERASURES_KEPT_MAX } from "../../fsm/index.ts";
import { keysUnder, Retractions } from "./retractions.ts";

function given() {
  const fsm = createKonsulFsm();
  const timers = new Set();
  const at = (_, task) => (timers.add(task), { cancel: () => timers.delete(task) });
  const retractions = new Retractions(fsm, { now: () => 0, at, defer: () => undefined });
  const apply = (command) =>
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data: encodeCommand(command) });
  const put = (key) => apply({ kind: "kv-set", key: utf8(key), value: utf8("v"), flags: 0n });
  const erase = (key, isPrefix = false) => apply({ kind: "history-purge", key: utf8(key), isPrefix });
  return { fsm, timers, retractions, apply, put, erase };
}

test("an erasure concerns the copies from before it whose range has one of its keys", () => {
  const { retractions, put, erase } = given();
  put("b/1");
  erase("b/", true);
  erase("d");
  const concerned = (index) =>
    ["", "a", "b", "b/", "b/1", "b0", "d", "d/"].filter((prefix) =>
      retractions.hasErasure(index, keysUnder(utf8(prefix))),
    );
  expect([1, 2, 3].map(concerned)).toEqual([["", "b", "b/", "b/1", "d"], ["", "d"], []]);
});

test("a value that is still current is not affected", () => {
  const { fsm, retractions, put, erase } = given();
  for (const key of ["a", "b"]) put(key);
  const pairs = [...fsm.kv.moment().pairs({ prefix: utf8("") })];
  erase("a");
  expect(retractions.affectsState(2)).toBe(false);
  put("b");
  erase("", true);
  expect([retractions.affectsState(2), ...pairs.map((pair) => retractions.affectsRow(2, pair))]).toEqual([
    true,
    false,
    true,
  ]);
});

test("an erasure counts after the state has stopped listing it", () => {
  const { retractions, put, erase } = given();
  put("a");
  erase("a");
  for (let count = 0; count < ERASURES_KEPT_MAX; count += 1) erase("other");
  expect(retractions.hasErasure(1, keysUnder(utf8("a")))).toBe(true);
});

test("a burst of ACL changes causes one check, and without checks no timer runs", () => {
  const { retractions, apply, timers } = given();
  let count = 0;
  const stop = retractions.onRevocation(() => (count += 1));
  const periodic = new Set(timers);
  for (let at = 0; at < 100; at += 1) apply({ kind: "acl-policy-set", name: `p${at}`, description: "", rules: [] });
  for (const task of timers.difference(periodic)) if (timers.delete(task)) task();
  stop();
  expect([count, timers.size]).toEqual([1, 0]);
});

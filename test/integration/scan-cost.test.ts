import { expect, test } from "bun:test";
import { utf8 } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyAt } from "../../src/fsm/testing/switched-restore.ts";
import { scanCostOf } from "../../src/replica/isolation/scan-cost.ts";

const set = (key: string, size = 1) => ({ kind: "kv-set", key: utf8(key), value: new Uint8Array(size), flags: 0n });

test("a transaction is a scan if it reads many keys or bytes, in any API and branch", () => {
  const fsm = createKonsulFsm();
  for (let at = 0; at < 1100; at += 1) applyAt(fsm, set(`many/${at}`));
  for (const key of ["large/1", "large/2", "large/3"]) applyAt(fsm, set(key, 400_000));
  applyAt(fsm, set("few/1"));
  const etcd = (fields) => ({ kind: "etcd-txn", comparisons: [], success: [], failure: [], ...fields });
  const any = { min: 0, max: 0 };
  const all = { limit: 0, order: "none", by: "key", isCount: false, modified: any, created: any };
  const commandsOf = (name: string) => {
    const bounds = { from: utf8(`${name}/`), to: utf8(`${name}0`) };
    return [
      { kind: "txn", operations: [{ verb: "get-tree", key: bounds.from }] },
      { kind: "txn", operations: [{ verb: "delete-tree", key: bounds.from }] },
      etcd({ comparisons: [bounds] }),
      etcd({ success: [{ kind: "delete", deletion: bounds }] }),
      etcd({ failure: [{ kind: "txn", txn: etcd({ success: [{ kind: "read", read: { ...all, ...bounds } }] }) }] }),
    ];
  };
  const scansOf = (name: string) => commandsOf(name).filter((command) => scanCostOf(command, fsm.kv) > 0).length;
  expect(["many", "large", "few"].map(scansOf)).toEqual([5, 5, 0]);
  const part = (options) => etcd({ success: [{ kind: "read", read: { ...all, from: utf8("many/"), ...options } }] });
  const parts = [{ isCount: true }, { limit: 10 }, { limit: 10, order: "descending" }, { limit: 1050 }];
  expect(parts.map((options) => scanCostOf(part(options), fsm.kv) > 0)).toEqual([false, false, false, true]);
  const gets = (key: string) => ({
    kind: "kv-txn",
    operations: Array.from({ length: 9 }, () => ({ op: "get", key: utf8(key) })),
  });
  expect([gets("large/1"), gets("few/1")].map((command) => scanCostOf(command, fsm.kv) > 0)).toEqual([true, false]);
});

test("the cost of a scan grows with its keys and its bytes, wherever in the range they are", () => {
  const fsm = createKonsulFsm();
  for (let at = 1000; at < 5000; at += 1) applyAt(fsm, set(`tree/${at}`));
  const mibOf = (prefix: string) =>
    Math.round(scanCostOf({ kind: "txn", operations: [{ verb: "get-tree", key: utf8(prefix) }] }, fsm.kv) / 2 ** 20);
  expect(mibOf("tree/")).toBe(4);
  for (const key of ["tree/0", "tree/8", "tree/9", "tree/99"]) applyAt(fsm, set(key, 2 ** 19));
  expect(mibOf("tree/")).toBe(6);
});

import { expect, test } from "bun:test";
import { utf8 } from "../../src/base/index.ts";
import { createKonsulFsm, encodeCommand } from "../../src/fsm/index.ts";
import { applyAt } from "../../src/fsm/testing/switched-restore.ts";
import { TestClock } from "../../src/http2/testing/peer.ts";
import { isScan } from "../../src/replica/is-scan.ts";
import { WriteLanes } from "../../src/replica/write-lanes.ts";

const set = (key: string, size = 1) => ({ kind: "kv-set", key: utf8(key), value: new Uint8Array(size), flags: 0n });

function setUp() {
  const [fsm, clock, running] = [createKonsulFsm(), new TestClock(), []];
  const applicationOf = ({ by }) => by && { key: by.split("-")[0] };
  const lanes = new WriteLanes({ fsm, clock, limits: { requestTimeoutMs: 10_000 }, applicationOf });
  const wrote = (by: string, time?: number) =>
    applyAt(fsm, { kind: "authored", by, command: encodeCommand(set("k")) }, time);
  const work = (name: string) => async () => new Promise((end) => running.push({ name, end }));
  return { clock, lanes, wrote, work, running, names: () => running.map(({ name }) => name) };
}

test("an application has a neighbour only for a minute after another one's write", () => {
  const { lanes, wrote } = setUp();
  const neighbours = () => ["orders-1", "shop-1"].map((by) => lanes.hasNeighbour({ by }));
  wrote("orders-1");
  wrote("orders-2");
  expect(neighbours()).toEqual([false, true]);
  wrote("shop-1");
  wrote("orders-1", 59_000);
  expect(neighbours()).toEqual([true, true]);
  wrote("orders-1", 60_000);
  expect(neighbours()).toEqual([false, true]);
});

test("large writes wait only for those of their own application, and for at most a third of the request timeout", async () => {
  const { clock, lanes, work, running, names } = setUp();
  const outcomes = ["orders-1", "orders-2", "orders-3", "shop-1"].map(async (by) =>
    lanes.writeLarge({ by }, 400_000, work(by)),
  );
  await clock.settle();
  expect(names()).toEqual(["orders-1", "shop-1"]);
  running[0].end({ kind: "done" });
  await clock.settle();
  await clock.pass(1);
  await clock.settle();
  await clock.pass(3300);
  expect(names()).toEqual(["orders-1", "shop-1", "orders-2"]);
  await clock.pass(100);
  await clock.settle();
  expect(names()).toEqual(["orders-1", "shop-1", "orders-2", "orders-3"]);
  running[3].end({ kind: "done" });
  expect(await outcomes[2]).toEqual({ kind: "done" });
  // That write held no place in the lane, so its end frees none.
  void lanes.writeLarge({ by: "orders-4" }, 400_000, work("orders-4"));
  await clock.pass(2000);
  await clock.settle();
  expect(running).toHaveLength(4);
});

test("a scan that has waited for the request timeout is rejected", async () => {
  const { clock, lanes, work, names } = setUp();
  const outcomes = ["orders-1", "orders-2"].map(async (by) => lanes.writeScan({ by }, work(by)));
  await clock.settle();
  await clock.pass(10_000);
  expect([names(), await outcomes[1]]).toEqual([["orders-1"], { kind: "refused", refusal: { kind: "overloaded" } }]);
});

test("scans run one at a time with a pause of twice their length, and applications take turns", async () => {
  const { clock, lanes, work, running, names } = setUp();
  for (const by of ["orders-1", "orders-2", "orders-3", "orders-4"]) void lanes.writeScan({ by }, work(by));
  void lanes.forwardedScan({ by: "shop-1" }, work("shop-1"));
  await clock.settle();
  for (let count = 1; count <= 3; count += 1) {
    await clock.pass(200);
    running.at(-1).end({ kind: "done" });
    await clock.settle();
    await clock.pass(399);
    expect(running).toHaveLength(count);
    await clock.pass(1);
    await clock.settle();
  }
  expect(names()).toEqual(["orders-1", "orders-2", "shop-1", "orders-3"]);
});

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
  const scansOf = (name: string) => commandsOf(name).filter((command) => isScan(command, fsm.kv)).length;
  expect(["many", "large", "few"].map(scansOf)).toEqual([5, 5, 0]);
  const part = (options) => etcd({ success: [{ kind: "read", read: { ...all, from: utf8("many/"), ...options } }] });
  const parts = [{ isCount: true }, { limit: 10 }, { limit: 10, order: "descending" }, { limit: 1050 }];
  expect(parts.map((options) => isScan(part(options), fsm.kv))).toEqual([false, false, false, true]);
  const gets = (key: string) => ({
    kind: "kv-txn",
    operations: Array.from({ length: 9 }, () => ({ op: "get", key: utf8(key) })),
  });
  expect([gets("large/1"), gets("few/1")].map((command) => isScan(command, fsm.kv))).toEqual([true, false]);
});

// A write that waits in a lane is checked again after the wait, and is still one attempt.
import { expect, test } from "bun:test";
import { withoutIdempotency } from "../../src/app/index.ts";
import { CLUSTER_VERSION_MAX, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { Writes } from "../../src/replica/writes/writes.ts";

test("a scan is authorized before and after its wait, and counts once, so that it may still take the detour", async () => {
  const fsm = createKonsulFsm();
  for (const key of ["t/1", "t/2", "t/3"])
    applyNext(fsm, { kind: "kv-set", key: utf8(key), value: new Uint8Array(400_000), flags: 0n });
  const membership = { clusterVersion: CLUSTER_VERSION_MAX, members: new Map() };
  const node = {
    observe: () => undefined,
    leadingTerm: () => 1,
    status: () => ({ core: { membership, committedMembership: membership } }),
    propose: (_command, _deadline, done) => done({ kind: "applied", index: 1, result: { kind: "applied" } }),
  };
  const limits = { requestTimeoutMs: 1000, stateBytesMax: Infinity };
  const writes = new Writes({ fsm, node, clock: createManualClock(), limits });
  let checkCount = 0;
  const caller = { isOff: true, writeCount: 0, confirm: () => (checkCount += 1) };
  const operation = { verb: "delete-tree", key: utf8("t/"), value: utf8(""), flags: 0n, index: 0, session: "" };
  const options = withoutIdempotency({}, { caller, request: new Request("http://127.0.0.1/") });
  const { kind } = await writes.write({ kind: "txn", operations: [operation] }, options);
  expect([kind, checkCount, caller.writeCount]).toEqual(["done", 2, 1]);
});

import { expect, test } from "bun:test";
import { utf8 } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { listLeases } from "../../src/api/etcd/leases.ts";

test("the list of leases is read in steps, shows one moment, and omits those of keys with a TTL", async () => {
  const fsm = createKonsulFsm();
  const ids = Array.from({ length: 300 }, (_, at) => String(100 + at));
  for (const id of ids) {
    applyNext(fsm, { kind: "lease-grant", id, ttlMs: 5000 });
    applyNext(fsm, { kind: "lease-put", id: `of-${id}`, ttlMs: 5000, key: utf8(id), value: utf8(""), flags: 0n });
  }
  const run = async (steps) => {
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      applyNext(fsm, { kind: "lease-revoke", ids });
    }
  };
  const { leases } = await listLeases({
    caller: { whenKnown: () => undefined, may: () => true },
    context: { replica: { fsm, lists: { run } } },
    readable: async () => undefined,
    header: () => ({}),
  });
  expect(leases.map(({ ID }) => String(ID))).toEqual(ids);
  expect(fsm.leases.count).toBe(300);
});

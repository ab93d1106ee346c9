import { expect, test } from "bun:test";
import { createPrng, utf8 } from "../../base/index.ts";
import { createKonsulFsm, findKeys, type FoundKeys, type KeyRead } from "../index.ts";
import { applyNext } from "../testing/log.ts";

function resultOf(steps: Generator<undefined, FoundKeys>): FoundKeys {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

test("the oldest or newest key is the one that sorting all rows gives, also among keys of one entry (seed 5)", () => {
  const random = createPrng(5);
  const fsm = createKonsulFsm();
  const anyKey = (): Uint8Array => utf8(`k${random.between(0, 1500)}`);
  const anyBound = (): number => (random.chance(0.6) ? 0 : random.between(1, fsm.stateIndex + 2));
  for (let round = 0; round < 300; round += 1) {
    const success = Array.from({ length: random.between(1, 6) }, () => ({
      kind: "put" as const,
      put: { key: anyKey(), value: utf8(String(round)), lease: "", wantsBefore: false },
    }));
    applyNext(fsm, { kind: "etcd-txn", comparisons: [], success, failure: [] });
    const read: KeyRead = {
      from: random.chance(0.3) ? utf8("k") : anyKey(),
      ...(random.chance(0.5) ? {} : { to: anyKey() }),
      limit: 1,
      by: "created",
      order: random.pick(["ascending", "descending"]),
      isCount: false,
      isNames: random.chance(0.2),
      modified: { min: random.chance(0.1) ? anyBound() : 0, max: 0 },
      created: { min: anyBound(), max: anyBound() },
    };
    const moment = fsm.kv.moment();
    const sorted = resultOf(findKeys({ range: moment.range, keys: moment.keys }, read));
    expect(resultOf(findKeys(moment, read))).toEqual(sorted);
  }
  expect(fsm.kv.count(utf8("k"), Infinity)).toBeGreaterThan(500);
});

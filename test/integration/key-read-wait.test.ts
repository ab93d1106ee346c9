import { expect, test } from "bun:test";
import { utf8 } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { Reads } from "../../src/replica/reads/reads.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { prepareKeyRead } from "../../src/api/native/prepare-read.ts";
import { Query } from "../../src/api/native/query.ts";

test.each([
  [1900, undefined],
  [2200, "no_leader"],
])(
  "a read of a key that loses its leader after 1 s, and gets the next one %d ms later, ends with %p",
  (afterMs, code) => {
    const clock = createManualClock();
    const fsm = createKonsulFsm();
    applyNext(fsm, { kind: "kv-set", key: utf8("a"), value: utf8("1"), flags: 0n });
    const readPoint = (_, done) =>
      clock.at(Math.max(1000, clock.now()), () => done({ kind: clock.now() < 1000 + afterMs ? "no-leader" : "ready" }));
    const node = { readPoint, isDiskFull: () => false };
    const freshness = { condition: { kind: "running" }, hasCaughtUp: () => true };
    const limits = { requestTimeoutMs: 10_000 };
    const reads = new Reads({ fsm, clock, limits, node }, freshness, { state: "fresh", shownIndex: 0 });
    const replica = { isSoleServer: () => false, prepareRead: (options) => reads.prepare(options) };
    const query = new Query(new URL("http://localhost/kv/a"));
    let outcome = "pending";
    prepareKeyRead({ replica }, { request: {}, caller: {} }, query, {}).then(
      () => (outcome = undefined),
      (error) => (outcome = error.code),
    );
    clock.advance(5000);
    expect(outcome).toBe(code);
  },
);

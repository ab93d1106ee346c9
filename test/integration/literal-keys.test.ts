import { expect, test } from "bun:test";
import { CLUSTER_VERSION_MAX, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm, decodeOuter } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { isLiteralKey } from "../../src/replica/writes/literal-keys.ts";
import { Writes } from "../../src/replica/writes/writes.ts";

const put = (name: string) => ({ kind: "kv-set", key: utf8(name), value: utf8(""), flags: 0n });
const [OLD, NEW] = [put("old\uFFFDFF"), put("new\uFFFDFF")];

/** Writes the new key on a node that learns of the old one only by catching up. `failure` is the record's outcome. */
async function written(failure?: object) {
  const fsm = createKonsulFsm();
  const membership = { clusterVersion: CLUSTER_VERSION_MAX, members: new Map() };
  const node = {
    observe: () => undefined,
    leadingTerm: () => 1,
    status: () => ({ core: { membership, committedMembership: membership } }),
    propose: (bytes, _deadline, done) => {
      const command = decodeOuter(bytes);
      const isFailing = command.kind === "settings-swap" && failure !== undefined;
      done(isFailing ? failure : { kind: "applied", index: 1, result: applyNext(fsm, command) });
    },
  };
  const limits = { requestTimeoutMs: 1000, stateBytesMax: Infinity };
  const writes = new Writes(
    { fsm, node, clock: createManualClock(), limits },
    undefined,
    async () => void applyNext(fsm, OLD),
  );
  return { fsm, outcome: await writes.write(NEW, {}) };
}

test("the literal keys of the latest state are recorded before a new key of their kind is written", async () => {
  const { fsm, outcome } = await written();
  expect([outcome.kind, isLiteralKey(fsm, OLD.key), isLiteralKey(fsm, NEW.key)]).toEqual(["done", true, false]);
});

test.each([
  { kind: "refused", refusal: { kind: "overloaded" } },
  { kind: "unknown", reason: "timeout" },
  { kind: "applied", index: 1, result: { kind: "settings-stale", modifyIndex: 0 } },
])("the key is not written if the record fails: $kind", async (failure) => {
  const { fsm, outcome } = await written(failure);
  expect([outcome.kind, fsm.kv.get(NEW.key)]).toEqual(["refused", undefined]);
});

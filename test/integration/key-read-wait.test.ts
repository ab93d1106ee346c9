import { expect, test } from "bun:test";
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
    const leaderLost = new Promise((resolve) => void clock.at(1000, () => resolve(undefined)));
    const replica = {
      isSoleServer: () => false,
      prepareRead: async () =>
        leaderLost.then(() => (clock.now() < 1000 + afterMs ? { kind: "no-leader" } : undefined)),
    };
    const query = new Query(new URL("http://localhost/kv/a"));
    let outcome = "pending";
    prepareKeyRead({ replica, clock }, { request: {}, caller: {} }, query, {}).then(
      () => (outcome = undefined),
      (error) => (outcome = error.code),
    );
    clock.advance(5000);
    expect(outcome).toBe(code);
  },
);

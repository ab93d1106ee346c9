import { expect, test } from "bun:test";
import { INDEX_MARGIN, restoreStamp } from "../../fsm/index.ts";
import { confirmStamp, PATIENCE_MS } from "./confirm-stamp.ts";

const STAGED = { id: "r", parts: 2 };
const STAMP = restoreStamp(100, () => 0);

/** A follower at index 100, whose read points fail so many times before one brings it to `leaderIndex`. */
function follower({ failures = 0, leaderIndex = 200, progress = undefined }) {
  let now = 0;
  const clock = { now: () => now, at: (time, run) => void ((now = time), run()) };
  const fsm = { stateIndex: 100, restoreProgress: () => progress };
  const replica = {
    fsm,
    readCount: 0,
    prepareRead: async () => {
      replica.readCount += 1;
      if (replica.readCount <= failures) return { kind: "no-leader" };
      fsm.stateIndex = leaderIndex;
      return undefined;
    },
  };
  return { replica, clock };
}

test("a server that has applied all parts needs no read point", async () => {
  const deps = follower({ progress: STAGED, failures: Infinity });
  await confirmStamp(deps, STAMP, STAGED);
  expect(deps.replica.readCount).toBe(0);
});

test("read points that fail are repeated, and a lag alone rejects nothing", async () => {
  const deps = follower({ failures: 50, leaderIndex: 100_000_000 });
  await confirmStamp(deps, STAMP, STAGED);
  expect(deps.replica.readCount).toBe(51);
});

test.each([undefined, { id: "r", parts: 0 }, { id: "other", parts: 2 }])(
  "a follower that has applied only %j finds the restore that it had missed",
  async (progress) => {
    const deps = follower({ failures: 1, leaderIndex: 100 + INDEX_MARGIN, progress });
    const highest = restoreStamp(100, (limit) => limit - 1);
    expect(await confirmStamp(deps, highest, STAGED).catch(({ code }) => code)).toBe("conflict");
  },
);

test("a lasting loss of the leader is reported as that, and not as a conflict", async () => {
  const deps = follower({ failures: Infinity });
  expect(await confirmStamp(deps, STAMP, STAGED).catch(({ code }) => code)).toBe("no_leader");
  expect(deps.clock.now()).toBeGreaterThan(PATIENCE_MS);
});

import { expect, test } from "bun:test";
import { LagMonitor } from "./lag-monitor.ts";

/** A follower under continuous writes. `changes` has each new state with its time. */
function follower(normalAgeMs = 1000) {
  const core = { leader: "a~1", leaderContact: 0, currentAt: 0, applied: 0 };
  const [changes, expired] = [[], []];
  let [now, poll] = [0, undefined];
  const clock = { now: () => now, at: (_, task) => void (poll = task) };
  const node = {
    status: () => ({ core, now, leaderCommit: core.leaderContact }),
    expireReads: () => expired.push(now),
  };
  const monitor = new LagMonitor({ clock, node, normalAgeMs, callMember: () => undefined });
  monitor.onChange(() => changes.push(`${monitor.state} ${now}`));
  /** `delayMs`: how long an announced entry takes to be applied. */
  const run = (ms, { delayMs = 0, hasLeader = true, stepMs = 200 } = {}) => {
    for (const end = now + ms; now < end; poll()) {
      now += stepMs;
      core.leader = hasLeader ? "a~1" : undefined;
      if (hasLeader) core.leaderContact = now;
      core.applied = core.currentAt = Math.max(core.currentAt, core.leaderContact - delayMs);
    }
  };
  return { monitor, core, run, changes, expired };
}

const HUNG = { delayMs: Infinity };

test("a hung follower gives up its callers, and serves again once it has applied what it acknowledged", () => {
  const { run, changes, expired } = follower();
  run(10_000, HUNG);
  run(5000);
  expect(changes).toEqual(["lagging 3600", "behind 4000", "fresh 11000"]);
  expect([expired[0], expired.at(-1)]).toEqual([4000, 10_000]);
});

test("a burst, slow syncs, a pause of the process and an election move nobody", () => {
  const { run, changes, expired } = follower();
  for (const [ms, fault] of [
    [60_000, { delayMs: 2000 }],
    [2000, HUNG],
    [30_000, { ...HUNG, stepMs: 30_000 }],
    [3000, { hasLeader: false }],
  ]) {
    run(ms, fault);
    run(1000, HUNG);
    run(1000);
  }
  expect([changes, expired]).toEqual([[], []]);
});

test("a disk that stays slow does not make the server flap", () => {
  const { run, changes } = follower();
  run(2200, HUNG);
  for (let syncs = 0; syncs < 20; syncs += 1) {
    run(2000, HUNG);
    run(200, { delayMs: 2200 });
  }
  expect(changes).toEqual(["lagging 3600", "behind 4000"]);
});

test("a hung follower serves stale reads without a quorum, but not during an election", () => {
  const { run, changes } = follower();
  run(5000, HUNG);
  run(5000, { ...HUNG, hasLeader: false });
  run(1000, HUNG);
  expect(changes.slice(2)).toEqual(["cut-off 8600", "behind 10200"]);
});

test("the end of a lost quorum rejects no read", () => {
  const { run, changes } = follower();
  run(60_000, { hasLeader: false });
  run(2000, HUNG);
  run(1000);
  expect(changes).toEqual(["cut-off 3600", "fresh 60200"]);
});

test("a longer heartbeat timeout raises the limit", () => {
  const { run, changes } = follower(10_000);
  run(20_000, HUNG);
  expect(changes).toEqual(["lagging 10000", "behind 10400"]);
});

test("a server is avoided from when it lags until a minute later", () => {
  const { monitor, run } = follower();
  const steps = [[3400, HUNG], [200, HUNG], [59_000], [1000]];
  expect(steps.map((step) => (run(...step), monitor.hasLaggedLately))).toEqual([false, true, true, false]);
});

test("a server that does not catch up after its start forwards, and its own reads go on waiting", () => {
  const { monitor, core, run, changes } = follower();
  core.currentAt = -Infinity;
  const forwardsAfter = (ms, fault) => {
    run(ms, fault);
    return monitor.isForwarding;
  };
  expect([forwardsAfter(3000, HUNG), forwardsAfter(1000, HUNG), forwardsAfter(200)]).toEqual([false, true, false]);
  expect(changes).toEqual([]);
});

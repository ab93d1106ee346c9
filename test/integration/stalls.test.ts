import { expect, test } from "bun:test";
import { Stalls } from "../../src/cluster/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";

/** The leader `a` with the follower `b`. `seen` returns the stalls that a member has within that many seconds. */
function leader(follower = {}, electionTimeoutMs = 1000) {
  const clock = createManualClock();
  const disk = { syncMs: 1, steadyMs: 1 };
  const peer = { key: "b~0", state: "replicate", isConnected: true, match: 500, applied: 500, ...follower };
  const log = { firstIndex: 100, commit: 500, lastIndex: 500, membership: { members: new Map() } };
  const stalls = new Stalls({
    clock,
    electionTimeoutMs,
    status: () => ({ self: "a~0", core: { ...log, peers: [{ lastContact: clock.now(), ...peer }] } }),
    probeDisk: (done) => clock.at(clock.now() + disk.syncMs, () => done(disk.steadyMs)),
  });
  const seen = (key, seconds) => {
    const all = Array.from({ length: seconds * 10 }, () => (clock.advance(100), stalls.of(key) ?? "none"));
    return all.filter((one, at) => one !== all[at - 1]).join();
  };
  return { disk, peer, seen };
}

test("single slow syncs are no stall, and a very slow disk stays stalled between its syncs", () => {
  const { disk, seen } = leader();
  disk.syncMs = 4000;
  expect(seen("a~0", 60)).toBe("none");
  disk.syncMs = 7000;
  expect(seen("a~0", 60)).toBe("none,disk");
  disk.syncMs = 1;
  expect(seen("a~0", 60)).toBe("disk,none");
});

test("a disk is stalled while all its writes take over two and a half election timeouts", () => {
  const { disk, seen } = leader();
  const states = [2500, 2501, 1].map(
    (steadyMs) => Object.assign(disk, { steadyMs }) && seen("a~0", 2).split(",").at(-1),
  );
  expect(states).toEqual(["none", "disk", "none"]);
});

test("a longer election timeout allows a write of twice that time", () => {
  const { disk, seen } = leader({}, 4000);
  disk.syncMs = 8000;
  expect(seen("a~0", 60)).toBe("none");
});

test.each([
  ["stores nothing", "none,log", { match: 499, applied: 499 }],
  ["applies nothing", "none,log", { applied: 499 }],
  ["has nothing to do", "none", {}],
  ["receives a snapshot", "none", { state: "snapshot", match: 1, applied: 1 }],
  ["loads a snapshot", "none", { applied: 1 }],
  ["does not respond", "none", { match: 499, lastContact: -Infinity }],
])("a follower that %s has the stalls: %s", (_, expected, follower) => {
  expect(leader(follower).seen("b~0", 60)).toBe(expected);
});

test("a follower that works off a burst is not stalled", () => {
  const { peer, seen } = leader();
  for (peer.applied = 200; peer.applied < 220; peer.applied += 1) expect(seen("b~0", 4)).toBe("none");
});

import { describe, expect, test } from "bun:test";
import type { NodeStatus } from "../../node/index.ts";
import { FreshnessTracker } from "./freshness.ts";

/** A node whose progress the test moves. */
function world() {
  const at = {
    now: 1000,
    term: 2,
    applied: 0,
    appliedTerm: 2,
    committed: 0,
    leader: "a~1" as string | undefined,
    isLeading: false,
  };
  const status = (): NodeStatus => {
    const { term, applied, appliedTerm, leader } = at;
    const core = { term, applied, appliedTerm, leader, role: "follower", leaderContact: at.now };
    const said = { core, leaderCommit: at.committed, condition: { kind: "running" } };
    return said;
  };
  const leadingTerm = () => (at.isLeading ? at.term : undefined);
  const node = { status, leadingTerm, observe: () => undefined };
  const clock = {
    now: () => at.now,
    wall: () => at.now,
    at: () => ({ cancel: () => undefined }),
    defer: () => undefined,
  };
  return { at, freshness: new FreshnessTracker(node, clock) };
}

describe("FreshnessTracker", () => {
  test("a node has caught up, permanently, once it has applied the leader's commit index", () => {
    const { at, freshness } = world();
    at.committed = 10;
    expect(freshness.hasCaughtUp()).toBe(false);
    at.applied = 10;
    at.leader = undefined;
    expect(freshness.hasCaughtUp()).toBe(false);
    at.leader = "a~1";
    // A new leader, which does not know yet of all that the last one committed.
    at.term = 3;
    expect(freshness.hasCaughtUp()).toBe(false);
    at.appliedTerm = 3;
    expect(freshness.hasCaughtUp()).toBe(true);
    at.committed = 20;
    expect(freshness.hasCaughtUp()).toBe(true);
  });

  test("a new leader is settled once it has applied an entry of its own term", () => {
    const { at, freshness } = world();
    expect(freshness.isSettledLeader()).toBe(false);
    for (const term of [3, 4]) {
      Object.assign(at, { term, isLeading: true });
      expect(freshness.isSettledLeader()).toBe(false);
      at.appliedTerm = term;
      expect(freshness.isSettledLeader()).toBe(true);
    }
    at.isLeading = false;
    expect(freshness.isSettledLeader()).toBe(false);
  });
});

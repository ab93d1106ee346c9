import { expect, test } from "bun:test";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { membershipOf } from "../../src/raft/testing/fixtures.ts";
import { SizeKeeper } from "../../src/app/cluster/size-keeper.ts";

const SETTINGS = { hasRedundancyZones: false, deadServerAfterMs: 600_000 };

test("the leader's own write does not undo a size that an operator has just accepted", async () => {
  const fsm = createKonsulFsm();
  const membership = membershipOf(["a", "b"]);
  const core = { term: 1, appliedTerm: 1, membership, committedMembership: membership };
  const log = [];
  const replica = {
    fsm,
    status: () => ({ core }),
    freshness: () => ({ lineage: "l" }),
    leadingTerm: () => 1,
    clusterVersion: () => 5,
    write: async (command) => log.push(command),
  };
  const own = { bootstrapExpect: 3, settings: () => SETTINGS, isHealthy: () => true };
  const keeper = new SizeKeeper({ clock: createManualClock(), replica, ...own });

  log.push(keeper.acceptance(2));
  await keeper.leading.poll();
  for (const command of log) applyNext(fsm, command);

  expect([log.length, keeper.expectedVoters()]).toEqual([2, 2]);
});

/** The keeper of a leader whose writes apply at once. Members are named by single letters. */
async function keeperOf(voters: string) {
  const fsm = createKonsulFsm();
  const clock = createManualClock();
  const core = { term: 1, appliedTerm: 1 };
  const replica = {
    fsm,
    status: () => ({ core }),
    freshness: () => ({ lineage: "l" }),
    leadingTerm: () => 1,
    clusterVersion: () => 5,
    write: async (command) => ({ kind: "done", result: applyNext(fsm, command) }),
  };
  const keeper = new SizeKeeper({
    clock,
    replica,
    bootstrapExpect: 0,
    settings: () => SETTINGS,
    isHealthy: () => true,
  });
  const runWith = async (nowVoters: string, learners = "", seconds = 2) => {
    const membership = membershipOf(nowVoters.split(""), learners.split(""));
    Object.assign(core, { membership, committedMembership: membership });
    for (let second = 0; second < seconds; second += 1) {
      clock.advance(1000);
      await new Promise(setImmediate);
    }
    return membership;
  };
  await runWith(voters);
  return { keeper, runWith };
}

test("only voters that last together raise the size, however long a rollout has a surplus", async () => {
  const { keeper, runWith } = await keeperOf("abc");
  for (const voters of ["abcd", "bcde", "cdef"]) await runWith(voters, "", 500);
  expect(keeper.expectedVoters()).toBe(3);
  await runWith("cdef", "", 200);
  expect(keeper.expectedVoters()).toBe(4);
});

test.each([
  ["a demoted voter", "abcde", "abcd", 4],
  ["a demoted voter that has a successor", "abcde", "abcdf", 5],
  ["the successor of one of three", "abc", "ab", 3],
])("an operator removes a dead learner: %s", async (_, before, voters, expected) => {
  const { keeper, runWith } = await keeperOf(before);
  const [key] = (await runWith(voters, "e")).learners;
  await keeper.reduce({ key, isReachable: false }, async () => runWith(voters));
  expect(keeper.expectedVoters()).toBe(expected);
});

test("a server that has left counts again, once, as soon as it returns as a learner", async () => {
  const { keeper, runWith } = await keeperOf("abcde");
  const key = (await runWith("abcde")).voters[4];
  await keeper.reduce({ key, isReachable: true }, async () => runWith("abcd"));
  await runWith("abcd");
  expect(keeper.expectedVoters()).toBe(4);
  await runWith("abcd", "e", 5);
  expect(keeper.expectedVoters()).toBe(5);
});

import { expect, test } from "bun:test";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { membershipOf } from "../../src/raft/testing/fixtures.ts";
import { SizeKeeper } from "../../src/app/cluster/size-keeper.ts";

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
  const own = { bootstrapExpect: 3, hasRedundancyZones: () => false, isHealthy: () => true };
  const keeper = new SizeKeeper({ clock: createManualClock(), replica, ...own });

  log.push(keeper.acceptance(2));
  await keeper.leading.poll();
  for (const command of log) applyNext(fsm, command);

  expect([log.length, keeper.expectedVoters()]).toEqual([2, 2]);
});

import { expect, test } from "bun:test";
import { CLUSTER_VERSION_MAX, memberKey } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand } from "../../fsm/index.ts";
import { EMPTY_MEMBERSHIP } from "../../raft/index.ts";
import { recoveredSnapshot } from "./recovered-snapshot.ts";

const identity = { clusterId: "c", epoch: { counter: 2, random: "00" }, nodeId: "a", incarnation: "0".repeat(16) };

function recovered(machine, random) {
  const member = { id: "a", incarnation: "1".repeat(16), nonVoter: true, admitted: 1 };
  const survivor = { machine, identity, member, term: 3, clusterVersion: CLUSTER_VERSION_MAX, random: () => random };
  const { draft, frozen } = recoveredSnapshot(survivor);
  expect(frozen.moment.index).toBe(draft.index);
  frozen.release();
  return draft;
}

function advancedTo(to) {
  const machine = createKonsulFsm();
  machine.apply({ index: 1, kind: "command", time: 5, data: encodeCommand({ kind: "settings-advance-index", to }) });
  return machine;
}

test.each([
  [0, 2 ** 40],
  [0.5, 1.5 * 2 ** 40],
])("with the random number %p, the log index and the state index rise by %p, and no row changes", (random, gap) => {
  const machine = advancedTo(1000);
  const hash = machine.stateHash();
  expect(recovered(machine, random)).toMatchObject({ index: 1 + gap, term: 4, time: 5, stateHash: hash });
  expect(machine.stateIndex).toBe(1000 + gap);
});

test("the survivor is the only voter, even if it was a read replica", () => {
  const key = memberKey("a", identity.incarnation);
  const self = { id: "a", incarnation: identity.incarnation, nonVoter: false, admitted: 1 + 2 ** 40 };
  expect(recovered(advancedTo(1), 0).membership).toEqual({
    ...EMPTY_MEMBERSHIP,
    voters: [key],
    members: new Map([[key, self]]),
    clusterVersion: CLUSTER_VERSION_MAX,
  });
});

test("near 2^53, half of the exact indexes remain", () => {
  const before = Number.MAX_SAFE_INTEGER - 2 ** 30;
  const machine = advancedTo(before);
  recovered(machine, 1 - Number.EPSILON);
  expect(machine.stateIndex).toBeGreaterThan(before);
  expect(machine.stateIndex).toBeLessThanOrEqual(before + 2 ** 29);
});

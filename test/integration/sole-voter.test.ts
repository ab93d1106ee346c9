import { expect, test } from "bun:test";
import { EMPTY_BYTES, memberKey } from "../../src/base/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { handleMembershipQuery } from "../../src/cluster/own-removal.ts";
import { checkSoleVoter, SOLE_VOTER_WAIT_MS } from "../../src/cluster/sole-voter.ts";

const [SELF, LEARNER, STRANGER] = ["a", "b", "c"].map((id) => memberKey(id, "1".repeat(16)));
const identity = { clusterId: "own", epoch: { counter: 1, random: "00" }, nodeId: "a" };
const members = new Map([
  [SELF, { address: "self", admitted: 1 }],
  [LEARNER, { address: "learner", admitted: 5 }],
]);
const PASSED = { kind: "passed", silent: [] };

/** A peer whose committed membership has this index, and still contains the asking node. 0: it has none yet. */
function peerAt(index, more = {}) {
  const core = { committedMembershipIndex: index, committedMembership: { members } };
  return ({ body }) => [
    { kind: "answer", body: handleMembershipQuery(index === 0 ? undefined : { status: () => ({ core }) }, body) },
    { ...identity, key: STRANGER, ...more },
  ];
}

/** A sole voter with the join address `join`, whose own membership has the index 5. */
function check(peers, core = {}) {
  const clock = createManualClock();
  const own = { role: "follower", membership: { voters: [SELF], outgoing: [], members }, membershipIndex: 5 };
  const ask = (address, request, done) => done(...(peers[address]?.(request) ?? [{ kind: "not-sent", reason: "" }]));
  const state = { clock, result: undefined };
  void checkSoleVoter({
    clock,
    calls: { ask },
    identity,
    status: { self: SELF, core: { ...own, lastIndex: 9, ...core } },
    joinAddresses: ["join"],
    knownAddresses: ["known"],
    onSilent: () => undefined,
  }).then((result) => (state.result = result));
  clock.advance(0);
  return state;
}

test.each(["join", "known", "learner"])("a later membership at the %s address proves an older copy", (address) => {
  expect(check({ [address]: peerAt(6) }).result).toEqual({ kind: "older-copy", address });
});

test.each([
  ["has the same membership", peerAt(5)],
  ["is of another cluster", peerAt(6, { clusterId: "other" })],
  ["is of another epoch", peerAt(6, { epoch: { counter: 2, random: "00" } })],
  ["has no cluster", peerAt(0, { clusterId: "" })],
  ["is a learner without data", peerAt(0, { key: LEARNER })],
  ["is this node under another name", peerAt(0, { key: SELF })],
  ["does not know the call", () => [{ kind: "answer", body: EMPTY_BYTES }, identity]],
  ["rejects the handshake", () => [{ kind: "not-sent", reason: "", isTurnedAway: true }]],
])("a join address that %s ends the wait at once, although other members are silent", (_, join) => {
  expect(check({ join }).result).toEqual(PASSED);
});

test("a silent join address delays the start for a limited time", () => {
  const state = check({ learner: peerAt(5) });
  state.clock.advance(SOLE_VOTER_WAIT_MS - 1);
  expect(state.result).toBeUndefined();
  state.clock.advance(1);
  expect(state.result).toEqual({ kind: "passed", silent: ["join"] });
});

test("a server that still loads its data is asked again", () => {
  const peers = { join: peerAt(0) };
  const state = check(peers);
  peers.join = peerAt(6);
  state.clock.advance(1000);
  expect(state.result).toEqual({ kind: "older-copy", address: "join" });
});

test("a recovered directory that has never led asks once", () => {
  expect(check({}, { lastIndex: 1 }).result).toEqual(PASSED);
  expect(check({ join: peerAt(6) }, { lastIndex: 1 }).result).toEqual({ kind: "older-copy", address: "join" });
});

test.each([
  ["one of two voters", { voters: [SELF, LEARNER], outgoing: [] }],
  ["a voter that still needs an outgoing one", { voters: [SELF], outgoing: [SELF, LEARNER] }],
  ["a learner", { voters: [LEARNER], outgoing: [] }],
  ["a node without a membership", { voters: [], outgoing: [] }],
])("%s may lag, so a later membership proves nothing", (_, roles) => {
  expect(check({ join: peerAt(6) }, { membership: { ...roles, members } }).result).toEqual(PASSED);
});

// A follower forwards writes that it has allowed by an outdated state.
import { expect, test } from "bun:test";
import { CLUSTER_VERSION_MAX, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm } from "../../src/fsm/index.ts";
import { roleSet } from "../../src/fsm/testing/acl-commands.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { Writes } from "../../src/replica/writes/writes.ts";

const WRITERS = {
  a: { by: "a" },
  b: { by: "b" },
  anonymous: { by: "anonymous" },
  unknown: {},
  agent: { needsNoToken: true },
};

/** Those whose write the leader proposes after this change, which the follower never applies. */
async function acceptedAfter(change) {
  const clock = createManualClock();
  const [ahead, behind] = [createKonsulFsm(), createKonsulFsm()];
  for (const fsm of [ahead, behind])
    for (const accessor of ["a", "b"])
      applyNext(fsm, {
        kind: "acl-token-create",
        accessor,
        secretHash: accessor.repeat(64),
        description: "",
        policies: [],
        expiresAt: 0,
      });
  applyNext(ahead, change);
  const membership = { clusterVersion: CLUSTER_VERSION_MAX, members: new Map() };
  const node = {
    observe: () => undefined,
    status: () => ({ core: { leader: "leader", membership, committedMembership: membership } }),
    waitApplied: (_index, _deadline, done) => done(false),
    propose: (_command, _deadline, done) => done({ kind: "applied", index: 1, result: { kind: "applied" } }),
  };
  const shared = { clock, limits: { requestTimeoutMs: 1000, stateBytesMax: Infinity } };
  const leader = new Writes({ ...shared, fsm: ahead, node: { ...node, leadingTerm: () => 1 } });
  const callMember = (_to, { body }, done) =>
    leader.proposeForwarded(body, (answer) => done({ kind: "answer", body: answer }));
  const lag = { noteShownEntry: () => undefined };
  const follower = new Writes(
    { ...shared, fsm: behind, node: { ...node, leadingTerm: () => undefined }, callMember },
    lag,
  );
  const accepted = [];
  for (const [name, options] of Object.entries(WRITERS)) {
    const outcome = follower.write({ kind: "kv-delete", key: utf8("k") }, { forwards: true, ...options });
    clock.advance(1);
    if ((await outcome).kind === "done") accepted.push(name);
  }
  return accepted;
}

test.each([
  [
    "a new token",
    {
      kind: "acl-token-create",
      accessor: "c",
      secretHash: "c".repeat(64),
      description: "",
      policies: [],
      expiresAt: 0,
    },
    Object.keys(WRITERS),
  ],
  ["a logout", { kind: "acl-token-delete", accessor: "a" }, ["b", "anonymous", "agent"]],
  [
    "a changed token",
    { kind: "acl-token-update", accessor: "b", description: "", policies: [] },
    ["a", "anonymous", "agent"],
  ],
  ["a changed role", roleSet("r"), ["agent"]],
])("%s holds up only the forwarded writes that it may concern", async (_, change, accepted) => {
  expect(await acceptedAfter(change)).toEqual(accepted);
});

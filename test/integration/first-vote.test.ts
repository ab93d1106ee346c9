// Which starts of a server wait for a vote. The model of autopilot tests for how long.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "bun:test";
import { awaitFirstVote } from "../../src/agent/server/membership/first-vote.ts";
import { ready } from "../../src/api/native/routes/health.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";

const NO_VOTE = "this server is not a voter yet";

let dataDir: string;
beforeEach(() => void (dataDir = mkdtempSync(join(tmpdir(), "konsul-first-vote-"))));
const started = [];
const settle = async () => Promise.all(started.map(async (firstVote) => firstVote.settle()));
afterEach(async () => {
  await settle();
  rmSync(dataDir, { recursive: true });
});

/** A learner that has caught up. */
async function start({ hasData, nonVoter = false, wasVoter = false, expected = 1 }) {
  await settle();
  const clock = createManualClock();
  const membership = { voters: ["old"], outgoing: [], members: new Map([["new", { nonVoter }]]) };
  const stored = { voters: wasVoter ? ["old", "new"] : ["old"] };
  const core = { term: 1, leader: "old", applied: 9, lastIndex: hasData ? 9 : 0, membership: stored };
  const replica = {
    clusterVersion: () => 8,
    status: () => ({ self: "new", condition: { kind: "running" }, core, leaderCommit: 9 }),
    mayAwaitRestore: () => false,
    freshness: () => ({ ageMs: 0 }),
    isBehind: () => false,
    hasCaughtUp: () => true,
  };
  const firstVote = awaitFirstVote({ config: { dataDir }, clock }, replica, () => context);
  started.push(firstVote);
  Object.assign(core, { membership, committedMembership: membership });
  const autopilot = { settings: () => ({ stabilizationMs: 10_000 }) };
  const context = {
    clock,
    replica,
    autopilot,
    size: { expectedVoters: () => expected },
    stalls: {},
    health: {},
    access: {},
    awaitsFirstVote: firstVote.isAwaited,
  };
  const probe = (kind = "client") =>
    ready(context, { origin: { kind }, respond: { json: (body) => body.reason ?? body.status } });
  return { clock, core, membership, replica, probe };
}

test("a new server is ready when its promotion is complete, and stays so after a demotion and a restart", async () => {
  const { membership, probe } = await start({ hasData: false });
  expect(probe()).toBe(NO_VOTE);
  Object.assign(membership, { voters: ["new"], outgoing: ["old"] });
  expect(probe()).toBe(NO_VOTE);
  membership.outgoing = [];
  expect(probe()).toBe("ready");
  membership.voters = ["old"];
  expect(probe()).toBe("ready");
  expect((await start({ hasData: true })).probe()).toBe("ready");
});

test("a server with data, a read replica, and the client agents of a new server do not wait", async () => {
  expect((await start({ hasData: true })).probe()).toBe("ready");
  expect((await start({ hasData: false, nonVoter: true })).probe()).toBe("ready");
  expect((await start({ hasData: false })).probe("client-agent")).toBe("ready");
});

test.each([{ wasVoter: true }, { expected: 2 }])(
  "a learner that restarts with %j waits for its vote, and leaves no marker",
  async (facts) => {
    const { membership, probe } = await start({ hasData: true, ...facts });
    expect(probe()).toBe(NO_VOTE);
    expect((await start({ hasData: true })).probe()).toBe("ready");
    expect((await start({ hasData: true, ...facts, nonVoter: true })).probe()).toBe("ready");
    Object.assign(membership, { voters: ["old", "new"], outgoing: ["old"] });
    expect(probe()).toBe(NO_VOTE);
    membership.outgoing = [];
    expect(probe()).toBe("ready");
  },
);

test("a voter that restarts does not wait, even while a voter is missing or others change", async () => {
  const { membership, probe } = await start({ hasData: true, wasVoter: true, expected: 5 });
  Object.assign(membership, { voters: ["new", "a", "b"], outgoing: ["new", "old"] });
  expect(probe()).toBe("ready");
});

test("a voter that returns while its demotion is not committed yet waits", async () => {
  const { core, membership, probe } = await start({ hasData: true, wasVoter: true });
  core.committedMembership = { ...membership, voters: ["old", "new"] };
  expect(probe()).toBe(NO_VOTE);
});

test("the wait begins when the server has caught up, also if nobody probes it", async () => {
  const { clock, replica, probe } = await start({ hasData: false });
  replica.hasCaughtUp = () => false;
  clock.advance(60_000);
  replica.hasCaughtUp = () => true;
  clock.advance(19_000);
  expect(probe()).toBe(NO_VOTE);
  clock.advance(2000);
  expect(probe()).toBe("ready");
});

test("the end of the wait overrides no other check, and a server that was never ready waits again", async () => {
  const { clock, core, probe } = await start({ hasData: false });
  core.leader = undefined;
  clock.advance(60_000);
  expect(probe()).toBe("no cluster leader");
  expect((await start({ hasData: true })).probe()).toBe(NO_VOTE);
});

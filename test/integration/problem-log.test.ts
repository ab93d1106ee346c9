import { expect, test } from "bun:test";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { MEMBER_PROBLEMS } from "../../src/app/insight/problems/members.ts";
import { ProblemWatch } from "../../src/app/index.ts";

/** A healthy follower `a` of three. `pass` returns what it logs within that many seconds. */
function follower() {
  const clock = createManualClock();
  const members = new Map(["a", "b", "c"].map((id) => [`${id}~1`, { id, name: id, commandVersion: 1 }]));
  const membership = { members, voters: [...members.keys()], outgoing: [], clusterVersion: 1 };
  const core = {
    role: "follower",
    leader: "c~1",
    lastIndex: 1,
    peers: [],
    unconnected: [],
    distrusted: [],
    duplicates: [],
    membership,
    committedMembership: membership,
  };
  const status = () => ({ self: "a~1", core });
  const context = {
    clock,
    replica: { status, isBehind: () => false, fsm: { registry: { checkOn: () => undefined } } },
    health: { lagEntriesMax: 1 },
    insight: {},
    comparison: { resultOf: () => "unavailable" },
    stalls: { of: () => undefined },
    hasFullDisk: () => false,
    fullDisks: { bytesToFree: () => 0 },
    links: { areLinked: () => true, hasLostAddress: () => false },
    peerAddress: () => "h:7000",
  };
  const lines = [];
  const log = (message, { advice = "" }) => lines.push(`${message}. ${advice}`.trim());
  const find = () =>
    MEMBER_PROBLEMS.flatMap((type) => Array.from(type.find(context, status()), (one) => ({ ...one, type })));
  const watch = new ProblemWatch({ clock, status, logger: { info: log, warn: log, error: log }, find });
  const pass = (seconds) => {
    clock.advance(seconds * 1000);
    return lines.splice(0);
  };
  return { core, context, watch, pass };
}

test("a lost server and a lost quorum get one line when they begin, and one when they end", () => {
  const { core, pass } = follower();
  core.unconnected = ["b~1"];
  expect(pass(200)).toEqual([expect.stringMatching(/^Server b is unreachable.*konsul cluster leave b/)]);
  [core.leader, core.unconnected] = [undefined, ["b~1", "c~1"]];
  expect(pass(200)).toEqual([
    expect.stringMatching(/lost its quorum.* lacks b, c\./),
    expect.stringMatching(/^Server c is unreachable(?!.*leave)/),
  ]);
  [core.leader, core.unconnected] = ["b~1", ["c~1"]];
  expect(pass(200)).toEqual(["Cleared: Server b is unreachable.", expect.stringMatching(/^Cleared: .*quorum/)]);
});

test("brief losses of a connection are not logged, and do not add up", () => {
  const { core, pass } = follower();
  for (const unconnected of [["b~1"], [], ["b~1"], []]) {
    core.unconnected = unconnected;
    expect(pass(2)).toEqual([]);
  }
});

test("a node that the leader cannot reach logs that after ten seconds, with its address", () => {
  const { core, pass } = follower();
  core.membership.members.clear();
  expect(pass(10)).toEqual([]);
  expect(pass(1)).toEqual([expect.stringContaining("h:7000")]);
});

test("a server logs when it gives up its callers, and when it has caught up", () => {
  const { context, pass } = follower();
  context.replica.isBehind = () => true;
  expect(pass(200)).toEqual([expect.stringMatching(/^Server a does not keep up/)]);
  context.replica.isBehind = () => false;
  expect(pass(200)).toEqual([expect.stringMatching(/^Cleared: Server a/)]);
});

test("a disk that fills up is said to stop writes only once it does", () => {
  const { context, pass } = follower();
  context.hasFullDisk = (key) => key === "a~1";
  expect(pass(200)).toEqual([expect.stringMatching(/^The disk of a is nearly full. Writes continue/)]);
  context.fullDisks.isQuorumFull = true;
  expect(pass(200)).toEqual([expect.stringContaining("only deletes are accepted")]);
  context.fullDisks.bytesToFree = () => 1;
  expect(pass(200)).toEqual([expect.stringContaining("not even deletes")]);
  context.hasFullDisk = () => false;
  expect(pass(200)).toEqual(["Cleared: The disk of a is full."]);
});

// Servers that restart at other addresses, on a manual clock. The network is scripted, and Raft is reduced to its rules
// for a change of membership.
import { expect, test } from "bun:test";
import { format } from "../../src/base/index.ts";
import { findMovedMembers, joinRequestFormat, keepOwnRecord, MemberRecordUpdater } from "../../src/cluster/index.ts";
import { TestClock } from "../../src/http2/testing/peer.ts";
import { applyChanges } from "../../src/raft/membership/membership-change.ts";
import { CLUSTER_ID, keyOf, memberOf, membershipOf } from "../../src/raft/testing/fixtures.ts";
import { forSeeds } from "../fuzz.ts";

/** The record of a member on this host. At first, each member is on the host that has its name. */
function recordOf(id, host) {
  return memberOf(id, { address: `${host}:8300`, httpAddress: `${host}:8500`, publicKey: `key of ${id}` });
}

/** Each of `servers` is a process with an `id` and a `host`, and perhaps a wrong `advertised` host or `publicKey`. */
function createWorld(ids, servers) {
  const clock = new TestClock();
  const members = new Map(ids.map((id) => [keyOf(id), recordOf(id, id)]));
  const core = { membership: membershipOf(ids, [], { members }), membershipIndex: 1 };
  const asked = [];
  const ask = (address, { timeoutMs }, done) => {
    asked.push(address);
    const server = servers.find(({ host }) => address === `${host}:8300`);
    if (server === undefined) return clock.at(clock.now() + timeoutMs, () => done({ kind: "not-sent" }, undefined));
    const { id, host, advertised = host, publicKey = `key of ${id}` } = server;
    const peer = { key: keyOf(id), address: `${advertised}:8300`, clusterId: CLUSTER_ID, publicKey };
    return clock.at(clock.now() + 100, () => done({ kind: "answer", body: new Uint8Array(0) }, peer));
  };
  const pass = async (ms) => {
    for (let left = ms; left > 0; left -= 100) await clock.pass(100);
  };
  return { clock, core, asked, calls: { ask }, pass };
}

/** The first server leads. All that have their member's key report their records, unless they are `isUnconnected`. */
function startCluster(ids, servers) {
  const world = createWorld(ids, servers);
  const { clock, core, calls } = world;
  const change = ({ changes, expectIndex = core.membershipIndex }, _deadline, done) => {
    const next = applyChanges(core.membership, changes, core.membershipIndex + 1);
    if (!next.ok || expectIndex !== core.membershipIndex) return done({ kind: "refused" });
    core.membership = next.value;
    core.membershipIndex += 1;
    return done({ kind: "ok" });
  };
  const leader = keyOf(servers[0].id);
  const nodeOf = (id, role) => ({ change, status: () => ({ self: keyOf(id), core: { ...core, role, leader } }) });
  const records = new MemberRecordUpdater({
    node: nodeOf(servers[0].id, "leader"),
    clock,
    calls,
    note: () => undefined,
  });
  const call = (_to, { body }) => records.take(format.decode(joinRequestFormat, body).member);
  for (const [at, { id, host, advertised = host, publicKey, isUnconnected }] of servers.entries()) {
    if (publicKey !== undefined || isUnconnected) continue;
    const node = nodeOf(id, at === 0 ? "leader" : "follower");
    keepOwnRecord({ node, clock, self: recordOf(id, advertised), calls: { call }, records });
  }
  return { ...world, change, recordOf: (id) => core.membership.members.get(keyOf(id)) };
}

/** `a@b` is member a on host b, and `a@b=c` advertises host c there. */
function serversOf(text) {
  return text.split(" ").map((word) => {
    const [id, host, advertised] = word.split(/[@=]/);
    return { id, host, advertised };
  });
}

test("a member gets its new addresses exactly if nobody in its cycle or chain is faulty", async () => {
  await forSeeds(150, async (random) => {
    const ids = Array.from({ length: random.between(2, 9) }, (_, at) => `s${at}`);
    const hosts = [...ids, ...["free1", "free2"].slice(random.between(0, 3))];
    const drawHost = () => hosts.splice(random.between(0, hosts.length), 1)[0];
    const placed = ids.map((id) => ({ id, host: drawHost() }));
    const faulty = placed.slice(1).filter(() => random.chance(0.15));
    const faults = {
      silent: () => [],
      "without its key": (server) => [{ ...server, publicKey: "another" }],
      "advertises its old address": (server) => [{ ...server, advertised: server.id }],
      "has a copy there": (server) =>
        placed.some(({ host }) => host === server.id) ? [] : [server, { ...server, host: server.id }],
    };
    const servers = placed.flatMap((one) => (faulty.includes(one) ? random.pick(Object.values(faults))(one) : [one]));
    const mayMove = (server, first = server) => {
      const owner = placed.find(({ id }) => id === server.host);
      return !faulty.includes(server) && (owner === undefined || owner === first || mayMove(owner, first));
    };
    const cluster = startCluster(ids, servers);
    await cluster.pass(20_000);
    expect(ids.map(cluster.recordOf)).toEqual(placed.map((one) => recordOf(one.id, mayMove(one) ? one.host : one.id)));
  });
});

test.each([
  ["two members advertise each other's address", "a@a b@b=c c@c=b"],
  ["the leader advertises the address of a member that advertises the leader's", "a@a=b b@b=a c@c"],
  ["a member has the leader's address, and the leader is not where it says", "a@x=b b@a c@c"],
  ["a copy runs at the address of a silent member", "a@a b@b b@c"],
  ["a member has a silent one's address, and a new server has its own", "a@a b@c new@b"],
])("nothing changes, and the leader asks at a limited rate, if %s", async (_, servers) => {
  const cluster = startCluster(["a", "b", "c"], serversOf(servers));
  await cluster.pass(30_000);
  expect(cluster.core.membershipIndex).toBe(1);
  expect(cluster.asked.length).toBeLessThanOrEqual(60);
});

test("a search ends if a copy leads it into a cycle of other members", async () => {
  const [leader, ...others] = serversOf("a@x=b b@a c@b b@c");
  const cluster = startCluster(["a", "b", "c"], [leader, ...others.map((one) => ({ ...one, isUnconnected: true }))]);
  await cluster.pass(3000);
  expect([cluster.core.membershipIndex, cluster.asked.length]).toEqual([1, 3]);
});

test("the leader trades with a member that has not found it", async () => {
  const cluster = startCluster(["a", "b", "c"], [...serversOf("a@b c@c"), { id: "b", host: "a", isUnconnected: true }]);
  await cluster.pass(2000);
  expect(["a", "b"].map((id) => cluster.recordOf(id).address)).toEqual(["b:8300", "a:8300"]);
});

test("the leader takes a free address without asking at its old one", async () => {
  const cluster = startCluster(["a"], serversOf("a@x"));
  await cluster.pass(500);
  expect([cluster.recordOf("a"), cluster.asked]).toEqual([recordOf("a", "x"), []]);
});

test("a trade does not undo a change that was made during its search", async () => {
  const cluster = startCluster(["a", "b", "c"], serversOf("a@a b@c c@b"));
  await cluster.pass(600);
  const member = { ...recordOf("b", "b"), nonVoter: true };
  const changes = [
    { kind: "demote", key: keyOf("b") },
    { kind: "update", member },
  ];
  cluster.change({ changes }, Infinity, () => undefined);
  await cluster.pass(10_000);
  expect(cluster.recordOf("b")).toEqual({ ...recordOf("b", "c"), nonVoter: true });
});

test("without a leader, a server finds members at recorded addresses, and silent ones delay no round", async () => {
  const { clock, core, calls, pass, asked } = createWorld(["a", "b", "c", "d"], serversOf("a@b b@a c@c=wrong"));
  const node = { status: () => ({ core: { ...core, unconnected: ["b", "c", "d"].map((id) => keyOf(id)) } }) };
  const found = {};
  const onFound = (key, address) => (found[key] = address);
  findMovedMembers({ clock, calls, node, onFound, identity: { clusterId: CLUSTER_ID }, joinAddresses: () => [] });
  await pass(3000);
  expect(found).toEqual({ [keyOf("b")]: "a:8300", [keyOf("c")]: "c:8300" });
  expect(asked.filter((address) => address === "a:8300")).toHaveLength(3);
});

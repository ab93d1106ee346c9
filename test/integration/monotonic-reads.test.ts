// A follower whose disk hangs and heals, and whose leader comes and goes, on a manual clock. Only Raft and the network
// are scripted. Each entry gives the service "web" a new address, which stands for its index.
import { expect, test } from "bun:test";
import { DetourReceiver } from "../../src/agent/server/forwarding/detour-receiver.ts";
import { DetourSender } from "../../src/agent/server/forwarding/detour-sender.ts";
import { FollowerZones } from "../../src/agent/server/forwarding/follower-zones.ts";
import { detourOf, hasCatalog } from "../../src/agent/start-dns.ts";
import { Detour } from "../../src/api/http/detour.ts";
import { FROM_CLIENT, untilReadable } from "../../src/app/index.ts";
import { Budget, ByteWriter, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm, encodeCommand, instanceInput, nodeInput, registration } from "../../src/fsm/index.ts";
import { TestClock } from "../../src/http2/testing/peer.ts";
import { encodeOutcomes } from "../../src/replica/writes/forward-wire.ts";
import { Replica } from "../../src/replica/index.ts";
import { forSeeds } from "../fuzz.ts";
import { resolverOf } from "./dns-lookups/world.ts";

const LIMITS = { requestTimeoutMs: 5000, waitMsMax: 600_000, watchersMax: 1000 };
const CONFIG = { acl: { isEnabled: false }, limits: LIMITS, dns: { staleMsMax: Infinity } };
const ZONE = { domain: "consul", ttlMs: [], permissions: "all", onlyPassing: false, hasRecursors: false };
const LEADER = "leader~1";

function advance(fsm, to) {
  for (let index = fsm.appliedIndex + 1; index <= to; index += 1) {
    const node = nodeInput("n", { address: `10.0.${index >> 8}.${index & 255}` });
    const data = encodeCommand(registration(node, { service: instanceInput("web", { id: "web", port: 80 }) }));
    fsm.apply({ kind: "command", index, time: 0, data });
  }
}

/** The follower's Raft node, which `step` moves on. */
function scriptedNode(world) {
  const { clock, own, leader } = world;
  const core = { leader: LEADER, term: 1, appliedTerm: 1, applied: 0, currentAt: 0, leaderContact: 0 };
  const waiters = new Set();
  const settle = (dueBy) => {
    for (const one of waiters)
      if ((one.index <= own.appliedIndex || one.deadline <= dueBy) && waiters.delete(one))
        one.done(one.index <= own.appliedIndex);
  };
  let leaderCommit = 0;
  return {
    status: () => ({ core, self: "self", leaderCommit, now: clock.now(), condition: { kind: "running" } }),
    observe: () => undefined,
    leadingTerm: () => undefined,
    isDiskFull: () => false,
    waitApplied: (index, deadline, done) => waiters.add({ index, deadline, done }),
    expireReads: () => settle(Infinity),
    step: () => {
      core.leader = world.hasLeader ? LEADER : undefined;
      if (world.hasLeader) Object.assign(core, { leaderContact: clock.now() });
      if (world.hasLeader) leaderCommit = leader.appliedIndex;
      if (world.hasLeader && !world.isHung) advance(own, leaderCommit);
      if (world.hasLeader && own.appliedIndex === leaderCommit) core.currentAt = clock.now();
      core.applied = own.appliedIndex;
      settle(clock.now());
    },
  };
}

/** The leader's end of the detour. It responds with its index: once, or for `/watch` whenever that has changed. */
function leaderOf(world) {
  const { clock, leader: fsm } = world;
  const never = () => false;
  const replica = { fsm, refusal: () => undefined, status: () => ({ self: LEADER }), isSettledLeader: () => true };
  Object.assign(replica, { isBehind: never, isCatchingUp: never, mayAwaitRestore: never, isOlderThanShown: never });
  const budget = new Budget({ clock, limitOf: () => Infinity }).ports.peer;
  const receiver = new DetourReceiver({ clock, replica, config: CONFIG, budget });
  const context = { replica, access: CONFIG.acl, clock, datacenter: "west", random: Math.random };
  const zones = new FollowerZones(context, { withSettings: () => ({ mayBeLinked: never }) });
  receiver.resolve = async (body) => zones.serve(body);
  receiver.fetch = ({ url }) =>
    new Response(
      url.endsWith("/watch") ? new ReadableStream({ start: (one) => world.watches.add(one) }) : String(fsm.stateIndex),
    );
  return receiver;
}

function connect(world, receiver, events) {
  const end = (deliver) => ({
    isReady: true,
    isClosed: false,
    queuedBytes: 0,
    peer: {},
    countQueued: () => undefined,
    sendFrame: (kind, write) => {
      const out = new ByteWriter(64);
      write(out);
      queueMicrotask(() => near.isReady && deliver({ kind, body: out.finish() }));
      return true;
    },
    close: () => {
      if (!world.connections.delete(near)) return;
      Object.assign(near, { isReady: false, isClosed: true });
      events.onClosed(near);
      receiver.onClosed(far);
    },
  });
  const near = end((frame) => receiver.onFrame(far, frame));
  const far = end((frame) => events.onFrame(near, frame));
  world.connections.add(near);
  receiver.onReady(far);
  return near;
}

function createWorld() {
  const [clock, own, leader] = [new TestClock(), createKonsulFsm(), createKonsulFsm()];
  const world = { clock, own, leader, hasLeader: true, isHung: false, watches: new Set(), connections: new Set() };
  const node = scriptedNode(world);
  const change = () => advance(leader, leader.appliedIndex + 1);
  const callMember = (_to, _request, done) => {
    change();
    done({
      kind: "answer",
      body: encodeOutcomes([{ kind: "done", index: leader.appliedIndex, result: { kind: "ok" } }]),
    });
  };
  change();
  node.step();
  const replica = new Replica({ node, fsm: own, clock, limits: LIMITS, callMember });
  const receiver = leaderOf(world);
  const transport = { dialToForward: (_, events) => (world.hasLeader ? connect(world, receiver, events) : undefined) };
  const sender = new DetourSender({ clock, replica, transport, config: CONFIG, ownNodeName: () => "n" });
  const dnsParts = { askLeader: sender.resolve.bind(sender), config: CONFIG, replica, ownNode: () => "n" };
  const dns = resolverOf({
    clock,
    registry: own.registry,
    lookups: { mayBeLinked: () => false },
    isReadable: () => hasCatalog(replica),
    detour: detourOf(dnsParts, { ...ZONE, addressesMax: 0, srvRecordsMax: 0 }),
  });
  const pass = async (ms) => {
    await clock.settle();
    for (let left = ms; left > 0; left -= 100) {
      node.step();
      await clock.pass(100);
    }
  };
  const setLeader = (hasLeader) => {
    world.hasLeader = hasLeader;
    if (!hasLeader) for (const connection of world.connections) connection.close();
  };
  const clients = clientsOf(world, replica, new Detour({ clock, replica }, sender.send.bind(sender)), dns);
  return Object.assign(world, { replica, node, change, pass, setLeader, clients });
}

/** Each returns the index that it has seen, or rejects. */
function clientsOf(world, replica, detour, dns) {
  const here = async () => {
    await untilReadable(replica, { isConsistent: false });
    return new Response(String(world.own.stateIndex));
  };
  const get = async (path) => {
    const request = new Request(`http://konsul${path}`);
    const routed = {
      request,
      method: "GET",
      url: new URL(request.url),
      effect: "read",
      endpoint: {},
      origin: FROM_CLIENT,
    };
    if (!detour.takes(routed)) return here();
    return detour.serve(routed, { ...routed, requestId: "r", startedAt: world.clock.now() }, here);
  };
  return {
    read: async () => (replica.canReadAtOnce() ? world.own.stateIndex : Number(await (await get("/k")).text())),
    watch: async () => {
      const { body } = await get("/watch");
      if (world.hasLeader) world.change();
      world.node.step();
      for (const watch of world.watches) watch.enqueue(utf8(String(world.leader.stateIndex)));
      world.watches.clear();
      return Number(Buffer.from((await body.getReader().read()).value).toString());
    },
    write: async () => {
      const outcome = await replica.write({ kind: "kv-delete", key: utf8("k") }, { forwards: true });
      if (outcome.kind !== "done") throw new Error(outcome.kind);
      return outcome.index;
    },
    dns: async () => {
      const [rcode, address] = (await dns.ask("web.service.consul")).split(" ");
      if (rcode !== "NOERROR") throw new Error(rcode);
      return address
        .split(".")
        .slice(2)
        .reduce((sum, part) => sum * 256 + Number(part), 0);
    },
  };
}

/** The index that the client sees within this time, `failed` or `waits`. */
async function outcomeOf(world, client, ms = 0) {
  let outcome = "waits";
  world.clients[client]().then(
    (index) => (outcome = index),
    () => (outcome = "failed"),
  );
  await world.pass(ms);
  return outcome;
}

async function fallBehind(world) {
  await world.pass(500);
  world.isHung = true;
  world.change();
  await world.pass(5000);
}

async function loseLeader(world) {
  world.setLeader(false);
  await world.pass(8000);
}

test.each(["read", "watch", "write", "dns"])(
  "after a %s through the leader, reads fail at once without one, until the server has caught up",
  async (client) => {
    const world = createWorld();
    await fallBehind(world);
    const shown = await outcomeOf(world, client, 1000);
    expect(shown).toBe(world.leader.stateIndex);
    // The server gets all but the last entry.
    advance(world.own, shown - 1);
    await loseLeader(world);
    expect([await outcomeOf(world, "read"), await outcomeOf(world, "dns")]).toEqual(["failed", "failed"]);
    expect(world.replica.prepareRead({ isConsistent: false, staleMsMax: Infinity })).toBeUndefined();
    advance(world.own, shown);
    expect([await outcomeOf(world, "read"), await outcomeOf(world, "dns")]).toEqual([shown, shown]);
  },
);

test("a server that falls behind acknowledges a waiting write unapplied, and serves no read without it", async () => {
  const world = createWorld();
  await world.pass(500);
  world.isHung = true;
  const written = await outcomeOf(world, "write", LIMITS.requestTimeoutMs - 500);
  expect([written, world.own.appliedIndex]).toEqual([2, 1]);
  expect(world.replica.prepareRead({ isConsistent: false })).toEqual({ kind: "behind" });
  expect([await outcomeOf(world, "read", 100), await outcomeOf(world, "dns", 100)]).toEqual([2, 2]);
});

test("a server that has shown nothing newer serves its own state without a leader", async () => {
  const world = createWorld();
  await fallBehind(world);
  await loseLeader(world);
  expect([await outcomeOf(world, "read"), await outcomeOf(world, "dns")]).toEqual([1, 1]);
});

test("a read that waits for the shown index ends when the server is cut off, and DNS asks the leader meanwhile", async () => {
  const world = createWorld();
  await world.pass(500);
  world.isHung = true;
  world.change();
  world.replica.lag.noteShown(2);
  expect(await outcomeOf(world, "dns", 100)).toBe(2);
  world.setLeader(false);
  expect(await outcomeOf(world, "read", LIMITS.requestTimeoutMs - 500)).toBe("failed");
});

test("a read does not return a state older than one that was shown while it waited", async () => {
  const world = createWorld();
  await world.pass(500);
  world.replica.lag.noteShown(2);
  const prepared = world.replica.prepareRead({ isConsistent: false });
  world.replica.lag.noteShown(3);
  world.change();
  await world.pass(100);
  await loseLeader(world);
  expect(await prepared).toEqual({ kind: "older-than-shown" });
});

test("a leader that has not applied what the server has shown serves neither its reads nor its DNS", async () => {
  const world = createWorld();
  await fallBehind(world);
  world.replica.lag.noteShown(3);
  expect([await outcomeOf(world, "dns", 100), await outcomeOf(world, "read", 100)]).toEqual(["failed", "waits"]);
  world.change();
  expect([await outcomeOf(world, "dns", 100), await outcomeOf(world, "read", 100)]).toEqual([3, 3]);
});

test("no client sees a state older than one that was shown before it began", async () => {
  await forSeeds(10, async (prng) => {
    const world = createWorld();
    const stepsBack = [];
    let shown = 0;
    const call = async (client, before = shown) => {
      const index = await world.clients[client]();
      if (index < before) stepsBack.push(`${client} has ${index} after ${before}`);
      shown = Math.max(shown, index);
    };
    for (let step = 0; step < 60; step += 1) {
      const action = prng.pick(["disk", "leader", "change", "change", "read", "read", "watch", "write", "dns", "dns"]);
      if (action === "disk") world.isHung = !world.isHung;
      else if (action === "leader") world.setLeader(!world.hasLeader);
      else if (action !== "change") call(action).catch(() => undefined);
      else if (world.hasLeader) world.change();
      await world.pass(prng.pick([0, 100, 1000, 4000]));
    }
    expect(stepsBack).toEqual([]);
  });
});

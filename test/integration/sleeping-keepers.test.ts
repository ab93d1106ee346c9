// Each keeper that sleeps runs twice through the same history: as it is, and with a signal that never lets it sleep.
import { describe, expect, test } from "bun:test";
import { FollowedNode } from "../../src/agent/client/followed-node.ts";
import { keepLeases } from "../../src/agent/server/keepers.ts";
import { recordLeader } from "../../src/agent/server/history/record-leader.ts";
import { SizeKeeper } from "../../src/app/cluster/size-keeper.ts";
import { CLUSTER_VERSION_MAX, createPrng, memberKey, utf8, uuidOf } from "../../src/base/index.ts";
import { CheckRunner } from "../../src/check/index.ts";
import {
  checkDefinition,
  checkInput,
  createKonsulFsm,
  encodeCommand,
  instanceInput,
  LEADER,
  nodeInput,
  registration,
  SERF_HEALTH,
  SERVERS,
} from "../../src/fsm/index.ts";
import { SELF } from "../../src/node/testing/cluster-of-one.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { EMPTY_MEMBERSHIP, encodeMembership } from "../../src/raft/index.ts";
import { LeaseKeeper, RegistryKeeper, Replica, ServerNodes } from "../../src/replica/index.ts";
import { seedsOf } from "../fuzz.ts";

const LIMITS = { requestTimeoutMs: 5000, waitMsMax: 1000, watchersMax: 1, stateBytesMax: 1e9 };
const keyOf = (id) => memberKey(id, SELF.incarnation);

/** A server whose role and members the test sets. Its replica and its state machine are real. */
function createWorld({ isPolling = false, version = CLUSTER_VERSION_MAX } = {}) {
  const manual = createManualClock();
  const fsm = createKonsulFsm();
  const events = [];
  const state = { leader: "n", term: 1, voters: ["n", "o", "p"], version, isFailing: false, callCount: 0 };
  const counted = (task) => () => ((state.callCount += 1), task());
  const clock = { ...manual, at: (at, task) => manual.at(at, counted(task)) };
  const node = new FollowedNode({ clock, self: keyOf("n"), index: () => fsm.appliedIndex, currentAt: () => Infinity });
  node.leadingTerm = () => (state.leader === "n" ? state.term : undefined);
  const replica = new Replica({ node, fsm, clock, limits: LIMITS });
  if (isPolling) Object.defineProperty(replica.changes, "count", { get: () => NaN });
  const apply = (command) => {
    const index = fsm.appliedIndex + 1;
    const result = fsm.apply({ index, kind: "command", time: clock.now(), data: encodeCommand(command) });
    node.onFollowed(index);
    return { kind: "done", index, result };
  };
  const note = (what) => void events.push(`${clock.now()} ms: ${what}`);
  replica.write = async (command) => {
    note(JSON.stringify(command));
    return state.isFailing ? { kind: "unknown", reason: "timeout" } : apply(command);
  };
  replica.prepareRead = async () => (state.isFailing ? { kind: "timeout" } : undefined);
  const change = (changed) => {
    const { voters, leader, term, version: clusterVersion } = Object.assign(state, changed);
    const members = new Map(voters.map((id) => [keyOf(id), { ...SELF, id, name: id, address: `${id}:1` }]));
    const membership = encodeMembership({ ...EMPTY_MEMBERSHIP, clusterVersion, voters: [...members.keys()], members });
    node.learn({ kind: "members", membership, leader: leader && keyOf(leader), term });
  };
  change({});
  const options = {
    fsm,
    clock,
    changes: replica.changes,
    leadingTerm: () => replica.leadingTerm(),
    clusterVersion: () => replica.clusterVersion(),
    confirm: async () => replica.prepareRead(),
    write: async (command) => replica.write(command),
  };
  return { clock, fsm, replica, state, events, options, apply, change, note };
}

function session(id, ttlMs) {
  return { kind: "session-create", id, terms: { name: "", ttlMs, behavior: "release", lockDelayMs: 0 } };
}

function service(name, definition, { node = "n", status = "passing" } = {}) {
  const check = checkInput(name, { serviceId: name, status, runner: "node", definition: checkDefinition(definition) });
  return registration(nodeInput(node), { service: instanceInput(name), checks: [check] });
}

const startLeases = ({ fsm, options }) => keepLeases(fsm, options, options.clusterVersion);

function startChecks({ clock, state, options, note }) {
  const probe = async ({ target }) => {
    note(`probes ${target}`);
    await new Promise((resolve) => void clock.at(clock.now() + (target === "slow" ? 325 : 5), resolve));
    return { status: state.isFailing ? "critical" : "passing", output: "" };
  };
  const servers = () => ({ leader: state.leader || undefined, nodes: state.voters, sharesNativeChecks: true });
  return new CheckRunner({ ...options, servers, ownNode: () => "n", probe, random: () => 0.5 });
}

/** Each starts its keeper, and returns the steps that concern it. */
const KEEPERS = {
  "sessions and leases": (world, random) => {
    const { sessions } = startLeases(world);
    const id = () => random.pick(["a", "b"]);
    const ttlMs = () => random.pick([0, 1000, 1111, 4000]);
    // One history has only one of the two, since the order of their polls at the same time is open.
    if (random.chance(0.5)) {
      const lease = (one) => ({ kind: "lease-put", id: one, ttlMs: ttlMs() || 2000, key: utf8(one), value: utf8("") });
      return [() => world.apply({ ...lease(id()), flags: 0n })];
    }
    return [
      () => world.apply(session(id(), ttlMs())),
      () => world.apply({ kind: "session-destroy", id: id() }),
      () => void sessions.renew(id()),
    ];
  },
  "the registry's keeper": (world, random) => {
    const keeper = new RegistryKeeper(world.options);
    const ttl = () => ({ kind: "ttl", ttlMs: random.pick([1000, 1111]), deregisterAfterMs: random.pick([0, 3000]) });
    const failed = { kind: "tcp", target: "a:1", intervalMs: 1000, deregisterAfterMs: 2111 };
    return [
      () => world.apply(service("s", ttl())),
      () => world.apply(service("s", failed, { status: "critical" })),
      () => world.apply({ kind: "registry-deregister", node: "n" }),
      () => void keeper.report({ node: "n", checkId: "s", status: "passing", output: "" }),
    ];
  },
  "the runner of checks": (world, random) => {
    startChecks(world);
    const register = (target) => {
      const definition = { kind: "tcp", target, intervalMs: random.pick([1000, 2345, 15_000]), timeoutMs: 500 };
      world.apply(service(target, definition, { node: random.pick(["n", "elsewhere"]) }));
    };
    return [
      () => register(random.pick(["fast", "slow"])),
      () => world.apply({ kind: "registry-deregister", node: random.pick(["n", "elsewhere"]) }),
    ];
  },
  "the server's own node": (world) => {
    const { replica, options } = world;
    const terms = { contactMsMax: 1000, hostTtlMs: () => 5000, reportsDiskFault: () => false };
    // Its two loops have one period. The leader's is left out, since their order is open.
    const leadingTerm = () => undefined;
    void new ServerNodes({ ...options, ...terms, leadingTerm, status: () => replica.status(), meta: () => ({}) });
    const lost = checkInput(SERF_HEALTH, { status: "critical", output: "as an earlier release wrote it" });
    const former = nodeInput("former", { id: uuidOf(keyOf("n")), kind: "server" });
    return [
      () => world.apply({ kind: "registry-deregister", node: "n" }),
      () => world.apply(registration(nodeInput("o"), { checks: [lost] })),
      () => world.apply(registration(former, { service: instanceInput(SERVERS) })),
    ];
  },
  "the leader's record": (world) => {
    recordLeader(world.clock, world.replica);
    return [() => world.apply({ kind: "settings-set", name: LEADER, text: '{"server":"o","at":1}' })];
  },
  "the cluster's size": ({ clock, replica, change, note }, random) => {
    const settings = () => ({ hasRedundancyZones: false, deadServerAfterMs: 3000 });
    const keeper = new SizeKeeper({ clock, replica, bootstrapExpect: 0, settings, isHealthy: () => true });
    return [
      () => change({ voters: ["n", "o", "p", "q", "r"].slice(0, random.between(2, 6)) }),
      () => note(`expects ${keeper.expectedVoters()} voters`),
    ];
  },
};

function runHistory(start, seed, isPolling) {
  const random = createPrng(seed);
  const world = createWorld({ isPolling, version: random.pick([1, 4, CLUSTER_VERSION_MAX]) });
  const { clock, state, change, apply } = world;
  if (start !== KEEPERS["the registry's keeper"]) apply({ kind: "registry-convert" });
  state.isFailing = random.chance(0.5);
  const own = start(world, random);
  const common = [
    () => change({ leader: random.pick(["n", "n", "n", "o", ""]), term: state.term + 1 }),
    () => change({ version: Math.min(state.version + random.pick([0, 0, 1]), CLUSTER_VERSION_MAX) }),
    () => (state.isFailing = !state.isFailing && random.chance(0.7)),
  ];
  // No step falls on the time of a poll.
  clock.advance(3);
  for (let step = 0; step < 60; step += 1) {
    random.pick(random.chance(0.5) ? own : common)();
    clock.advance(10 * random.between(0, random.pick([10, 100, 100, 1200])));
  }
  return { events: world.events, callCount: state.callCount };
}

test.each(Object.keys(KEEPERS))("%s: with fewer calls, the same happens at the same times as with polls", (name) => {
  const totals = { eventCount: 0, sleeping: 0, polling: 0 };
  for (const seed of seedsOf(12)) {
    const [sleeping, polling] = [false, true].map((isPolling) => runHistory(KEEPERS[name], seed, isPolling));
    expect(sleeping.events, `FUZZ_SEED=${seed}`).toEqual(polling.events);
    totals.eventCount += polling.events.length;
    totals.sleeping += sleeping.callCount;
    totals.polling += polling.callCount;
  }
  expect(totals.eventCount).toBeGreaterThan(0);
  expect(totals.sleeping).toBeLessThan(0.9 * totals.polling);
});

describe("a new leader with more checks than one poll loads", () => {
  function createLargeWorld(definition) {
    const world = createWorld();
    world.apply({ kind: "registry-convert" });
    const checks = Array.from({ length: 100 }, (_, at) => checkInput(`c${at}`, { status: "passing" }));
    for (let at = 0; at < 26; at += 1) world.apply(registration(nodeInput(`a${at}`), { checks }));
    world.apply(service("last", definition, { node: "z" }));
    world.apply({ kind: "acl-index-keep" });
    return world;
  }

  test("expires the last one in time", () => {
    const world = createLargeWorld({ kind: "ttl", ttlMs: 1000 });
    void new RegistryKeeper(world.options);
    world.clock.advance(1400);
    expect(world.fsm.registry.checkOn("z", "last").status).toBe("critical");
  });

  test("runs the last one in time", () => {
    const world = createLargeWorld({ kind: "tcp", target: "fast", intervalMs: 1000, timeoutMs: 500 });
    startChecks(world);
    world.clock.advance(1000);
    expect(world.events).toContain("700 ms: probes fast");
  });
});

describe("a keeper that has slept", () => {
  function createSleepingWorld() {
    const world = createWorld();
    const keepers = startLeases(world);
    world.clock.advance(5003);
    return { ...world, ...keepers };
  }

  test("does not count a pause of the process towards a new TTL", () => {
    const { clock, fsm, apply } = createSleepingWorld();
    apply(session("a", 1000));
    clock.pause(60_000);
    clock.advance(700);
    expect(fsm.sessions.count).toBe(1);
    clock.advance(300);
    expect(fsm.sessions.count).toBe(0);
  });

  test("counts the TTL of a restored lease from the restore", () => {
    const { clock, events, options } = createWorld();
    const restored = [];
    const rows = { count: 0, list: () => restored, onChange: () => undefined };
    const keeper = new LeaseKeeper({
      ...options,
      rows,
      toEnd: (ids) => ({ kind: "lease-expire", ids, seenAt: 0 }),
      endedMax: 1,
    });
    clock.advance(5003);
    rows.count = restored.push({ id: "a", row: { ttlMs: 1100 } });
    keeper.restart();
    options.changes.notify();
    clock.advance(1200);
    expect(events).toEqual([expect.stringMatching(/^6200 ms: .*lease-expire/)]);
  });
});

test("the output of an expired check ages, so that a new one is written after five minutes", () => {
  const { clock, fsm, apply, options } = createWorld();
  apply({ kind: "registry-convert" });
  apply(service("s", { kind: "ttl", ttlMs: 1000 }));
  const keeper = new RegistryKeeper(options);
  const report = (output, afterMs) => {
    clock.advance(afterMs);
    void keeper.report({ node: "n", checkId: "s", status: "critical", output });
    clock.advance(0);
    return fsm.registry.checkOn("n", "s").output;
  };
  expect([report("a", 2000), report("b", 290_000), report("c", 11_000)]).toEqual(["a", "a", "c"]);
});

test("a cluster's first leader records itself, even if its first read has failed", () => {
  const { clock, fsm, replica, state } = createWorld();
  state.isFailing = true;
  recordLeader(clock, replica);
  clock.advance(1003);
  state.isFailing = false;
  clock.advance(250);
  expect(fsm.settings(LEADER)).toContain('"server":"n"');
});

// A client agent whose servers have lost a part of their history.
import { expect, test } from "bun:test";
import { KnownHistory } from "../../../src/agent/client/known-history.ts";
import { RegistryCache } from "../../../src/agent/client/registry-cache.ts";
import { packRows } from "../../../src/agent/protocol/packed-rows.ts";
import { createPrng } from "../../../src/base/index.ts";
import {
  checkInput,
  createKonsulFsm,
  instanceInput,
  nodeInput,
  registration,
  rowsOn,
  isMaintenance,
} from "../../../src/fsm/index.ts";
import { createManualClock } from "../../../src/node/testing/manual-clock.ts";
import { tokenCreation, World } from "./world.ts";

async function started(size = 3) {
  const world = new World(createPrng(1), { size });
  await world.pass(2_000);
  await world.register("web", 1);
  await world.register("db", 1);
  await world.pass(12_000);
  return world;
}

const ids = (world) => world.catalog.filter((row) => !row.includes("="));

test("services return after a reboot and after a restore, and a token that may not register is denied", async () => {
  using world = await started();
  const copy = world.cluster.backUp();
  await world.reboot(() => expect(ids(world)).toEqual([]));
  await world.pass(5_000);
  await world.register("late", 1);
  world.cluster.restore(copy);
  await world.pass(15_000);
  expect(ids(world)).toEqual(["db:1", "late:1", "web:1"]);
  world.cluster.commit(tokenCreation("short", ["global-management"], world.cluster.wall + 1_000));
  await world.pass(2_000);
  expect((await world.register("api", 1, "short")).status).toBe(403);
});

const LOST = "fetching the catalog and the permissions again";
const fetches = (world) => world.log.filter((line) => line.includes(LOST)).length;
const names = async (world) => Object.keys((await world.call("GET /v1/catalog/services")).json()).toSorted();
const maintain = (world, id, isOn) => world.call(`PUT /v1/agent/service/maintenance/${id}?enable=${isOn}`);
const maintained = (world) =>
  rowsOn(world.cluster.fsm.registry, "m1")
    .checks.filter(isMaintenance)
    .map(({ serviceId }) => serviceId);

function registerElsewhere({ cluster }, name, times = 1) {
  for (let port = 1; port <= times; port += 1)
    cluster.commit(
      registration(nodeInput("other", { address: "10.0.2.1" }), { service: instanceInput(name, { port }) }),
    );
}

function endAtServer({ cluster }, id) {
  cluster.commit({ kind: "registry-deregister", node: "m1", checkId: `_service_maintenance:${id}` });
}

/** The copy has `db` in maintenance. After it, the agent has `web` in maintenance instead, and one more service. */
async function withLostChanges(size) {
  const world = await started(size);
  await maintain(world, "db", true);
  await world.pass(6_000);
  const copy = world.cluster.backUp();
  await maintain(world, "db", false);
  await maintain(world, "web", true);
  await world.register("late", 1);
  registerElsewhere(world, "lost");
  await world.pass(6_000);
  return { world, copy };
}

const AGENTS = {
  runs: () => undefined,
  "has crashed": (world) => world.killAgent(true),
  "has stopped": (world) => world.stopAgent(),
};
const CASES = [1, 3].flatMap((size) =>
  [1, 50].flatMap((writes) => Object.keys(AGENTS).map((agent) => [size, writes, agent])),
);

test.each(CASES)("%d servers roll back and take %d writes while the agent %s", async (size, writes, agent) => {
  const { world: made, copy } = await withLostChanges(size);
  using world = made;
  await AGENTS[agent](world);
  world.cluster.rollBack(copy, () => registerElsewhere(world, "fresh", writes));
  if (agent !== "runs") world.startAgent();
  await world.pass(20_000);
  expect([await names(world), ids(world), maintained(world), fetches(world)]).toEqual([
    ["db", "fresh", "late", "web"],
    ["db:1", "late:1", "web:1"],
    ["web"],
    1,
  ]);
  // Operators decide again, also across a restart.
  await world.stopAgent();
  endAtServer(world, "web");
  world.startAgent();
  await world.pass(20_000);
  expect([maintained(world), fetches(world), world.troubles]).toEqual([[], 1, []]);
});

test("a second rollback to the same copy loses no maintenance either", async () => {
  const { world: made, copy } = await withLostChanges(1);
  using world = made;
  for (const count of [1, 2]) {
    world.cluster.rollBack(copy);
    await world.pass(20_000);
    expect([maintained(world), fetches(world)]).toEqual([["web"], count]);
  }
});

test("after a rollback whose point is compacted, the agent fetches the catalog and keeps its maintenances", async () => {
  const { world: made, copy } = await withLostChanges(3);
  using world = made;
  world.cluster.rollBack(copy, () => {
    registerElsewhere(world, "fresh", 50);
    world.cluster.compact();
  });
  await world.pass(20_000);
  expect([await names(world), fetches(world)]).toEqual([["db", "fresh", "late", "web"], 1]);
  expect(maintained(world)).toContain("web");
});

test("after a rollback, the agent forgets the indexes that it has shown", async () => {
  const { world: made, copy } = await withLostChanges(1);
  using world = made;
  const { stateIndex } = world.cluster.fsm;
  await world.call("GET /v1/kv/a");
  expect(world.link.seenIndex).toBe(stateIndex);
  world.cluster.rollBack(copy);
  await world.pass(10_000);
  expect((await world.call("GET /kv/a")).text).toBe("forwarded");
  expect((await world.call(`GET /v1/catalog/service/lost?stale&index=${stateIndex}`)).json()).toEqual([]);
});

const BLOCKING = ["/v1/catalog/service/lost?", "/v1/health/service/lost?stale&", "/services/lost?wait=5m&"];

test.each(BLOCKING.flatMap((path) => [0, 50].map((writes) => [path, writes])))(
  "a rollback ends the blocking query %s, with %d writes after it",
  async (path, writes) => {
    const { world: made, copy } = await withLostChanges(1);
    using world = made;
    const { clock, cluster } = world;
    const rollbackAt = clock.now() + 1_000;
    clock.at(rollbackAt, () => cluster.rollBack(copy, () => registerElsewhere(world, "fresh", writes)));
    const woken = await world.call(`GET ${path}index=${cluster.fsm.stateIndex}`);
    expect([clock.now() > rollbackAt, woken.status < 500, woken.text.includes("10.0.2.1")]).toEqual([
      true,
      true,
      false,
    ]);
  },
);

test("the old cache is served until the new one is complete, also across another connection", async () => {
  const { world: made, copy } = await withLostChanges(1);
  using world = made;
  const { cluster, network } = world;
  cluster.rollBack(copy, () => registerElsewhere(world, "fresh", 50));
  network.onDelivered = () => {
    if (fetches(world) === 0) return;
    network.onDelivered = () => undefined;
    cluster.servers[0].kill(true);
  };
  await world.pass(10_000);
  expect(await names(world)).toEqual(["db", "late", "lost", "web"]);
  cluster.servers[0].start();
  await world.pass(20_000);
  expect([await names(world), maintained(world)]).toEqual([["db", "fresh", "late", "web"], ["web"]]);
});

test("a rollback is noticed if the leader confirms it only after the cluster has passed the old index", async () => {
  const { world: made, copy } = await withLostChanges(1);
  using world = made;
  const { cluster } = world;
  cluster.rollBack(copy, () => cluster.elect(undefined));
  await world.pass(10_000);
  expect([world.isReady, fetches(world)]).toEqual([true, 0]);
  registerElsewhere(world, "fresh", 50);
  cluster.elect(cluster.servers[0]);
  await world.pass(20_000);
  expect([await names(world), maintained(world), fetches(world)]).toEqual([["db", "fresh", "late", "web"], ["web"], 1]);
});

test("a restarted agent takes no maintenance from a catalog whose history is not confirmed", async () => {
  const { world: made, copy } = await withLostChanges(1);
  using world = made;
  const { cluster } = world;
  await world.stopAgent();
  cluster.rollBack(copy, () => cluster.elect(undefined));
  world.startAgent();
  await world.pass(5_000);
  for (const id of ["web", "db"]) await world.call(`PUT /v1/agent/check/pass/service:${id}`);
  cluster.elect(cluster.servers[0]);
  await world.pass(20_000);
  expect([maintained(world), fetches(world)]).toEqual([["web"], 1]);
});

test("a rollback is noticed if its point is compacted while the server waits for a leader", async () => {
  const { world: made, copy } = await withLostChanges(1);
  using world = made;
  const { cluster } = world;
  cluster.rollBack(copy, () => cluster.elect(undefined));
  await world.pass(30_000);
  registerElsewhere(world, "fresh", 50);
  cluster.compact();
  cluster.elect(cluster.servers[0]);
  await world.pass(20_000);
  expect([await names(world), fetches(world)]).toEqual([["db", "fresh", "late", "web"], 1]);
});

test("a server that confirms a claim says so at once, so that the sync does not wait for the next ping", async () => {
  using world = await started();
  const { cluster } = world;
  const main = cluster.servers.find(({ key }) => key === world.link.server.key);
  const next = cluster.servers.find(({ key }) => key === world.link.roles.standby.key);
  cluster.elect(main);
  next.isHung = true;
  await world.register("late", 1);
  await world.pass(100);
  next.sent.length = 0;
  main.kill(true);
  cluster.elect(next);
  await world.pass(200);
  // Each pong from now on is unasked.
  for (const { up } of world.network.links) up.heldUntil = Infinity;
  expect(next.sent).toContain("welcome");
  await world.pass(100);
  next.sent.length = 0;
  next.isHung = false;
  await world.pass(1_500);
  expect(next.sent).toContain("pong");
});

test("a write that is lost before its rows arrive is sent again, although the cluster has passed its index", async () => {
  using world = await started(1);
  const { cluster, network } = world;
  const copy = cluster.backUp();
  for (const { up } of network.links) up.to.sendPrepared = () => undefined;
  await world.register("late", 1);
  cluster.rollBack(copy, () => {
    for (const accessor of ["a", "b", "c"]) cluster.commit(tokenCreation(accessor, []));
  });
  await world.pass(20_000);
  expect([ids(world), fetches(world)]).toEqual([["db:1", "late:1", "web:1"], 1]);
});

test("rows do not replace a point that the server has not compared yet", () => {
  const options = { clock: createManualClock(), config: { raft: { nodeName: "m1" } }, isDev: true };
  const history = new KnownHistory(options, createKonsulFsm().registry);
  history.begin({ lineage: "c", history: "same" });
  history.onPong({ index: 5, chain: 1 });
  history.begin({ lineage: "c", history: "pending" });
  history.onRows({ index: 9, chain: 2 }, true);
  expect(history.claim({}).point.index).toBe(5);
  history.onPong({ index: 10, chain: 3 });
  expect(history.claim({}).point.index).toBe(10);
});

test("an outdated cache asks for a full sync, and takes no other rows", () => {
  const cache = new RegistryCache({ clock: createManualClock(), fsm: createKonsulFsm(), onFollowed: () => undefined });
  const take = (from, to) => cache.take({ from, to, hasMore: false, rows: packRows([]) });
  take(0, 5);
  cache.outdate();
  take(5, 6);
  expect([cache.position.index, cache.index, cache.isReady]).toEqual([0, 5, false]);
  take(0, 3);
  expect([cache.position.index, cache.isReady]).toEqual([3, true]);
});

const ORDINARY = {
  "a failover to a follower that lags": async (world, main) => {
    const others = world.cluster.servers.filter((server) => server !== main);
    for (const server of others) server.isHung = true;
    registerElsewhere(world, "a", 5);
    await world.pass(1_000);
    main.kill(true);
    world.cluster.elect(others[0]);
    await world.pass(8_000);
    for (const server of others) server.isHung = false;
  },
  "a failover after a compaction": (world, main) => {
    main.kill(true);
    world.cluster.elect(world.cluster.servers.find((server) => server !== main));
    registerElsewhere(world, "a", 5);
    world.cluster.compact();
    world.network.stall(500, () => 0);
    for (const link of world.network.links) world.network.cut(link);
  },
  "a restart of all servers": (world) => world.cluster.rollBack(world.cluster.backUp()),
};

test.each(Object.keys(ORDINARY))("%s counts as no rollback", async (name) => {
  using world = await started();
  await maintain(world, "web", true);
  await world.pass(6_000);
  await ORDINARY[name](
    world,
    world.cluster.servers.find(({ key }) => key === world.link.server.key),
  );
  endAtServer(world, "web");
  await world.pass(30_000);
  expect([maintained(world), fetches(world)]).toEqual([[], 0]);
});

const MAINTENANCES = { service: "PUT /v1/agent/service/maintenance/web", node: "PUT /v1/agent/maintenance" };

test.each([
  ["_service_maintenance:web", "web"],
  ["_node_maintenance", ""],
])(
  "the agent takes the start and the end of %s at a server without waiting for anti-entropy",
  async (id, serviceId) => {
    using world = await started(1);
    const check = checkInput(id, { serviceId, type: "maintenance", status: "critical" });
    const begin = registration(nodeInput("m1"), { checks: [check], skipNodeUpdate: true });
    for (const command of [begin, { kind: "registry-deregister", node: "m1", checkId: id }]) {
      world.cluster.commit(command);
      for (let step = 0; step < 6; step += 1) await world.pass(50);
      expect(id in (await world.call("GET /v1/agent/checks")).json()).toBe(command === begin);
    }
  },
);

test.each(Object.keys(MAINTENANCES).flatMap((of) => [true, false].map((isOn) => [of, isOn])))(
  "a maintenance of a %s ends up as %p if that reverts a change whose outcome is unknown",
  async (of, isOn) => {
    using world = await started(1);
    const { cluster } = world;
    const set = async (enable) => world.call(`${MAINTENANCES[of]}?enable=${enable}`);
    await set(isOn);
    await world.pass(6_000);
    cluster.losesOutcome = () => true;
    await set(!isOn);
    await world.pass(1_000);
    expect((await set(isOn)).status).toBe(200);
    cluster.losesOutcome = () => false;
    await world.pass(12_000);
    expect(maintained(world)).toHaveLength(Number(isOn));
  },
);

test("disk snapshots from before a recovery bring back no maintenance", async () => {
  using world = await started(1);
  await maintain(world, "web", true);
  const copy = world.cluster.backUp();
  world.cluster.restore(copy);
  await world.pass(15_000);
  await maintain(world, "web", false);
  world.cluster.rollBack(copy);
  await world.pass(15_000);
  expect(maintained(world)).toEqual([]);
});

test("a second restore of one backup ends no maintenance", async () => {
  using world = await started(1);
  const copy = world.cluster.backUp();
  await maintain(world, "web", true);
  for (const _ of [1, 2]) {
    world.cluster.restore(copy);
    await world.pass(15_000);
    expect(maintained(world)).toEqual(["web"]);
  }
});

test.each(["restore", "rollBack"])(
  "a maintenance that the agent has repaired after %s can be ended at once",
  async (how) => {
    using world = await started(1);
    const copy = world.cluster.backUp();
    await maintain(world, "web", true);
    await world.pass(6_000);
    world.cluster[how](copy);
    expect(maintained(world)).toEqual([]);
    for (let ms = 0; ms < 15_000 && maintained(world).length === 0; ms += 100) await world.pass(100);
    await world.pass(1_000);
    expect(maintained(world)).toEqual(["web"]);
    endAtServer(world, "web");
    await world.pass(15_000);
    expect(maintained(world)).toEqual([]);
  },
);

import { expect, test } from "bun:test";
import { seedsOf } from "../fuzz.ts";
import { createPrng, EMPTY_BYTES, format } from "../../src/base/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { stateReportFormat } from "../../src/cluster/comparison/state-report.ts";
import { StateComparison } from "../../src/cluster/index.ts";

/** Voters that run the real comparison over a modelled log and network. `delayMs` is drawn for each message. */
function cluster(size, delayMs = () => 1) {
  const clock = createManualClock();
  const keys = Array.from({ length: size }, (_, at) => `s${at}~000000000000000${at}`);
  const membership = { voters: keys, outgoing: [], members: new Map(keys.map((key) => [key, {}])) };
  const core = { membership, committedMembership: membership, distrusted: [], duplicates: [] };
  const world = { clock, membership, calls: 0, index: 1, onExit: () => undefined };
  const servers = keys.map((key) => ({ key, hash: "right", index: 1, hashVersion: 1, isHealthy: true, settled: 0 }));
  const later = (task) => clock.at(clock.now() + delayMs(), task);
  const call = (from, to, body, done) => {
    world.calls += 1;
    const caller = from.comparison;
    later(() => {
      const { isUp, isOld, comparison } = servers[keys.indexOf(to)];
      const outcome = isUp
        ? { kind: "answer", body: isOld ? EMPTY_BYTES : comparison.answer(from.key, body) }
        : { kind: "lost" };
      later(() => from.isUp && from.comparison === caller && done(outcome));
    });
  };
  const stop = (server) => {
    server.isUp = false;
    server.comparison?.stop();
  };
  const start = (server) => {
    stop(server);
    server.isUp = true;
    server.comparison = new StateComparison({
      clock,
      node: { status: () => ({ core, self: server.key }), observe: (observer) => (server.observer = observer) },
      machine: {
        get appliedIndex() {
          return server.index;
        },
        stateHash: () => server.hash,
      },
      hashVersion: server.hashVersion,
      calls: { call: (to, { body }, done) => call(server, to, body, done) },
      connected: () => servers.filter((other) => other.isUp && other !== server).map(({ key }) => key),
      areLinked: () => true,
      isHealthy: () => server.isHealthy,
      onOutvoted: () => {
        stop(server);
        server.hasExited = true;
        world.onExit(server);
      },
      onSettled: () => (server.settled += 1),
    });
    if (server.isOld) server.comparison.stop();
  };
  const apply = (server) => {
    server.index += 1;
    server.observer.onEntry({ kind: "check" });
  };
  /** These servers apply a new `check` entry, and five seconds pass. */
  const check = (some = servers) => {
    for (const server of some) if (server.isUp) apply(server);
    clock.advance(5000);
  };
  for (const server of servers) start(server);
  const exited = () => servers.flatMap(({ hasExited }, at) => (hasExited ? [at] : []));
  const seenBy = (at) => keys.filter((_, other) => other !== at).map((key) => servers[at].comparison.resultOf(key));
  return Object.assign(world, { servers, start, stop, apply, check, exited, seenBy });
}

test("equal servers send nothing at rest, also while one is down or cannot compare", () => {
  const world = cluster(5);
  const { servers, start, stop, check, seenBy } = world;
  stop(servers[2]);
  start(Object.assign(servers[3], { isOld: true, hash: "other" }));
  start(Object.assign(servers[4], { hashVersion: 2, hash: "other" }));
  check();
  expect(seenBy(0)).toEqual(["equal", "unavailable", "unavailable", "unavailable"]);
  const { calls } = world;
  world.clock.advance(60_000);
  expect([world.calls, world.exited()]).toEqual([calls, []]);
});

test("a server that lags is pending, and stays although it has differed", () => {
  const { servers, check, seenBy, exited, clock, apply } = cluster(3);
  check();
  for (let count = 0; count < 3; count += 1) check(servers.slice(1));
  expect(seenBy(1)).toEqual(["pending", "equal"]);
  servers[0].hash = "wrong";
  apply(servers[0]);
  clock.advance(5000);
  expect([seenBy(1), exited()]).toEqual([["different", "equal"], []]);
});

test("a difference is found at rest after a restart, and after the installation of a snapshot", () => {
  for (const change of [(world, server) => world.start(server), (_, server) => server.observer.onSnapshotInstalled()]) {
    const world = cluster(3);
    world.check();
    for (const at of [0, 2]) world.apply(world.servers[at]);
    change(world, Object.assign(world.servers[1], { index: 3, hash: "wrong" }));
    world.clock.advance(2000);
    expect(world.exited()).toEqual([1]);
  }
});

test("a server that differs exits only once the others are healthy", () => {
  const { servers, check, exited, clock } = cluster(3);
  servers[0].hash = "wrong";
  servers[1].isHealthy = false;
  check();
  expect([exited(), servers[2].settled]).toEqual([[], 0]);
  servers[1].isHealthy = true;
  clock.advance(2000);
  expect([exited(), servers[2].settled]).toEqual([[0], 1]);
});

test("a late response proves no health", () => {
  const { servers, check, exited, seenBy } = cluster(3, () => 600);
  servers[0].hash = "wrong";
  check();
  expect([exited(), seenBy(1)]).toEqual([[], ["different", "equal"]]);
});

test("of two servers that differ, the second exits once the first is replaced, although all others have restarted", () => {
  const { servers, check, exited, start, seenBy, membership, clock } = cluster(5);
  servers[1].hash = "wrong";
  servers[3].hash = "wrong";
  check();
  for (const at of [0, 2, 4, 3]) {
    start(servers[at]);
    check();
  }
  expect([exited(), seenBy(0)]).toEqual([[1], ["different", "equal", "different", "equal"]]);
  membership.members.delete(servers[1].key);
  membership.voters = [...membership.members.keys()];
  clock.advance(2000);
  expect(exited()).toEqual([1, 3]);
});

test("a difference outlasts a rollback and the replay of older entries, and ends when the server agrees again", () => {
  const { servers, check, start, seenBy, clock, apply } = cluster(2);
  check();
  servers[1].hash = "wrong";
  check();
  start(Object.assign(servers[1], { isOld: true }));
  check();
  expect(seenBy(0)).toEqual(["different"]);
  start(Object.assign(servers[1], { isOld: false, index: 2, hash: "right" }));
  clock.advance(5000);
  expect([seenBy(0), servers[0].settled]).toEqual([["different"], 0]);
  apply(servers[1]);
  clock.advance(5000);
  expect([seenBy(0), servers[0].settled]).toEqual([["equal"], 1]);
});

test("a server that is itself outnumbered does not take the loss of another for a settlement", () => {
  const { servers, check, stop, clock } = cluster(3);
  servers[0].hash = "wrong";
  servers[1].isHealthy = false;
  check();
  stop(servers[2]);
  clock.advance(5000);
  expect(servers[0].settled).toBe(0);
});

test("a removed server that still calls is no difference, and settles only once", () => {
  const { servers, check, membership, clock } = cluster(2);
  servers[1].hash = "wrong";
  check();
  membership.members.delete(servers[1].key);
  clock.advance(5000);
  expect([servers[0].comparison.differences(), servers[0].settled]).toEqual([[], 1]);
});

/** A report with these hashes by index. */
function report(hashes, differences = []) {
  const points = Object.entries(hashes).map(([index, hash]) => ({ index: Number(index), hash }));
  return format.encode(stateReportFormat, { hashVersion: 1, points, isHealthy: true, differences });
}

test("a difference is taken over only from a server that agrees, only for a member, and only if it is newer", () => {
  const { servers, check } = cluster(3);
  check();
  const [{ comparison }, { key }, { key: from }] = servers;
  comparison.answer(from, report({ 2: "right" }, [{ key, index: 2 }]));
  expect(comparison.differences()).toEqual([]);
  comparison.answer(from, report({ 2: "right" }, [{ key: "former~0000000000000009", index: 3 }]));
  expect(comparison.differences()).toEqual([]);
  comparison.answer(from, report({ 2: "wrong" }, [{ key, index: 3 }]));
  expect(comparison.differences()).toEqual([{ key: from, index: 2 }]);
  comparison.answer(from, report({ 2: "right" }, [{ key, index: 3 }]));
  expect(comparison.differences()).toEqual([{ key, index: 3 }]);
});

test("a report that was overtaken does not replace the newer one", () => {
  const { servers, apply } = cluster(2);
  const [{ comparison }, { key }] = servers;
  comparison.answer(key, report({ 1: "right", 2: "wrong" }));
  comparison.answer(key, report({ 1: "right" }));
  apply(servers[0]);
  expect(comparison.differences()).toEqual([{ key, index: 2 }]);
});

test("a server exits only after the others have got the point at which it differs", () => {
  const { servers, apply, clock, exited } = cluster(3, () => 100);
  // It calls at 500 ms, and the responses arrive at 700 ms.
  clock.advance(550);
  servers[0].hash = "wrong";
  for (const server of servers) apply(server);
  clock.advance(400);
  expect([exited(), servers[0].comparison.differences().length]).toEqual([[], 2]);
  clock.advance(1000);
  expect(exited()).toEqual([0]);
});

test("a server that is stopping is no part of a healthy majority", () => {
  const { servers, check, exited } = cluster(3);
  servers[0].hash = "wrong";
  servers[1].comparison.stop();
  check();
  expect(exited()).toEqual([]);
});

test("with changing states, lags and slow messages, exits leave a majority, and a sole wrong server exits", () => {
  for (const seed of seedsOf(150)) {
    const prng = createPrng(seed);
    let isCalm = false;
    const world = cluster(prng.pick([2, 3, 3, 4, 5, 5]), () => (isCalm ? 1 : prng.pick([1, 1, 50, 400, 900])));
    const { servers, clock, apply } = world;
    const wrongChance = prng.pick([0, 0.1, 0.3]);
    world.onExit = () =>
      expect([seed, servers.filter(({ isUp }) => isUp).length > servers.length / 2]).toEqual([seed, true]);
    let lastIndex = 1;
    for (let step = 0; step < 60; step += 1) {
      if (prng.chance(0.2)) lastIndex += 1;
      for (const server of servers.filter(({ isUp }) => isUp))
        while (server.index < lastIndex && prng.chance(0.7))
          apply(Object.assign(server, { hash: prng.chance(wrongChance) ? "wrong" : "right" }));
      clock.advance(prng.between(10, 600));
    }
    if (wrongChance > 0) continue;
    expect([seed, servers.flatMap(({ comparison }) => comparison.differences())]).toEqual([seed, []]);
    isCalm = true;
    for (const server of servers) while (server.index < lastIndex) apply(server);
    servers[1].hash = "wrong";
    world.check();
    expect([seed, world.exited()]).toEqual([seed, servers.length > 2 ? [1] : []]);
  }
});

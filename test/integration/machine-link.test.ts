import { expect, test } from "bun:test";
import { forwardToServer } from "../../src/agent/client/forward.ts";
import { Link } from "../../src/agent/client/link.ts";
import { messageFormat } from "../../src/agent/protocol/messages.ts";
import { format } from "../../src/base/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { forSeeds } from "../fuzz.ts";
import { checkInvariants } from "./agent-sync/link-invariants.ts";

/** Servers that admit every machine. Each host is one of them, and may be `frozen`. */
function createServers(clock) {
  const [dialed, all, frozen] = [[], [], new Set()];
  const state = { indexes: {} };
  /** By host: the `lag` of a server that is not fresh, and since when. */
  const stale = new Map();
  const pongOf = (host) => {
    const { lag, since } = stale.get(host) ?? { lag: "fresh", since: clock.now() };
    return { kind: "pong", ageMs: Math.round(clock.now() - since), stateIndex: state.indexes[host], lag };
  };
  const turnStale = (host, lag, ageMs = 3500) => {
    stale.set(host, { lag, since: clock.now() - ageMs });
    for (const one of all) if (one.host === host && one.received.includes("hello")) one.say(pongOf(host));
  };
  const dial = ({ to: { host, port } }, events) => {
    dialed.push(clock.now());
    const [received, queued] = [[], []];
    const later = (task) => (frozen.has(host) ? queued.push(task) : clock.at(clock.now() + 1, task));
    const say = (message) => {
      if (connection.isClosed) return;
      connection.heardAt = clock.now();
      events.onFrame(connection, { kind: "agent", body: format.encode(messageFormat, message) });
    };
    const connection = {
      peer: { id: host, incarnation: "1" },
      isReady: false,
      isClosed: false,
      localAddress: "",
      remote: `${host}:${port}`,
      heardAt: clock.now(),
      sendFrame: (kind, write) => {
        expect(connection.isReady).toBe(true);
        const sent = format.decode(messageFormat, format.encode({ write: (out) => write(out) }, undefined));
        received.push(sent.kind);
        if (sent.kind === "hello") later(() => say(WELCOME));
        if (sent.kind === "ping") later(() => say(pongOf(host)));
        return kind === "agent";
      },
      close: () => {
        if (connection.isClosed) return;
        connection.isClosed = true;
        connection.isReady = false;
        events.onClosed(connection);
      },
    };
    all.push({ host, connection, say, received, queued });
    later(() => {
      connection.isReady = !connection.isClosed;
      if (connection.isReady) events.onReady(connection);
    });
    return connection;
  };
  const thaw = () => {
    frozen.clear();
    for (const { queued } of all) for (const task of queued.splice(0)) task();
  };
  return { dialed, all, frozen, thaw, stale, turnStale, indexes: state.indexes, connections: { dial } };
}

const WELCOME = {
  kind: "welcome",
  protocol: 1,
  lineage: "c.1",
  clusterId: "c",
  epoch: { counter: 1, random: "00000000" },
  datacenter: "dc1",
  hasAccessControl: false,
  isAllowedByDefault: true,
};
const HELLO = { protocol: 1, version: "1", address: "a", meta: [], lineage: "", index: 0 };

function begin(addresses, random = () => 0.5) {
  const clock = createManualClock();
  const { connections, ...servers } = createServers(clock);
  const ignore = () => undefined;
  const delivered = [];
  const link = new Link({
    clock,
    random,
    connections,
    addresses: () => addresses,
    hello: () => HELLO,
    onMessage: ({ kind }) => delivered.push(kind),
    onAlone: ignore,
    onServerLost: ignore,
    logger: { info: ignore, warn: ignore },
  });
  return { clock, link, delivered, ...servers };
}

test("a backup or a watch goes on at the server that a machine has left, until it ends", async () => {
  const { clock, link, all } = begin(["a:1", "b:1"]);
  clock.advance(1000);
  const [first] = all;
  const { server } = link;
  const request = { method: "GET", path: "/snapshot", headers: [], body: new Uint8Array(0) };
  const asked = server.requests.forward({ ...request, signal: new AbortController().signal });
  const part = { number: 1, body: new Uint8Array([1]) };
  first.say({ kind: "answer", ...part, status: 200, headers: [], hasMore: true, index: 1 });
  const { response } = await asked;
  first.say({ kind: "leave", to: "" });
  clock.advance(60_000);
  expect([link.server.key === server.key, first.connection.isClosed]).toEqual([false, false]);
  first.say({ kind: "part", ...part, hasMore: false });
  expect(await response.bytes()).toEqual(new Uint8Array([1, 1]));
  clock.advance(5000);
  expect(first.connection.isClosed).toBe(true);
  link.stop();
});

test.each([
  ["one server", ["a:1", "a:2"], 50],
  ["two servers", ["a:1", "b:1"], 2],
])("a machine of %s does not look for another one all the time", (_, addresses, most) => {
  const { clock, link, dialed } = begin(addresses);
  clock.advance(3_600_000);
  expect(link.server).toBeDefined();
  expect(dialed.length).toBeGreaterThan(1);
  expect(dialed.length).toBeLessThanOrEqual(most);
  link.stop();
});

const REQUEST = {
  method: "POST",
  path: "/",
  headers: [],
  body: new Uint8Array(0),
  signal: new AbortController().signal,
};
const RESPONSE = { kind: "answer", number: 1, status: 200, headers: [], body: new Uint8Array(0), index: 1 };

test.each([
  ["with", ["a:1", "b:1"], 4000],
  ["without", ["a:1"], 6500],
])("a stream fails when its server falls silent, %s a standby", async (_, addresses, withinMs) => {
  const { clock, link, all, frozen } = begin(addresses);
  clock.advance(20_000);
  const sent = link.server.requests.forward({ ...REQUEST, isOpenEnded: true });
  all[0].say({ ...RESPONSE, hasMore: true });
  const end = (await sent).response.text().catch(({ message }) => message);
  clock.advance(60_000);
  expect(Bun.peek.status(end)).toBe("pending");
  frozen.add(all[0].host);
  clock.advance(withinMs);
  expect(link.server?.key).not.toBe(`${all[0].host}~1`);
  expect(await end).toContain("does not respond");
  link.stop();
});

test("a separate connection is closed when its server falls silent", async () => {
  const { clock, link, frozen } = begin(["a:1"]);
  const dialed = link.dialOnce("b:1");
  clock.advance(60_000);
  const server = await dialed;
  expect(server.isClosed).toBe(false);
  frozen.add("b");
  clock.advance(10_000);
  expect(server.isClosed).toBe(true);
  link.stop();
});

test("while all servers are too slow, the agent leaves none, and continues with the first that responds", () => {
  const { clock, link, all, frozen, thaw } = begin(["a:1", "b:1", "c:1"]);
  clock.advance(20_000);
  const { server } = link;
  for (const host of "abc") frozen.add(host);
  clock.advance(120_000);
  expect([link.server, all[0].connection.isClosed, all[0].received.includes("left")]).toEqual([
    undefined,
    false,
    false,
  ]);
  thaw();
  clock.advance(10);
  expect(link.server).toBe(server);
  link.stop();
});

test("a read does not go to a server that is behind what the last one has shown", async () => {
  const { clock, link, all, indexes } = begin(["a:1", "b:1"]);
  Object.assign(indexes, { a: 429, b: 429 });
  clock.advance(20_000);
  const read = async (isMonotonic) =>
    forwardToServer({ clock, link }, new Request("http://m/kv/a"), { headers: [], effect: "read", isMonotonic });
  const requests = () => all.flatMap(({ received }) => received).filter((kind) => kind === "request").length;
  const first = read(true);
  clock.advance(1);
  all[0].say({ ...RESPONSE, hasMore: false, stateIndex: 431 });
  await first;
  all[0].connection.close();
  const second = read(true);
  clock.advance(5000);
  expect([(await second).kind, requests()]).toEqual(["behind", 1]);
  // The status of the cluster is needed most at such a time.
  void read(undefined);
  void read(true);
  clock.advance(100);
  expect(requests()).toBe(2);
  Object.assign(indexes, { a: 431, b: 431 });
  clock.advance(100);
  expect(requests()).toBe(3);
  link.stop();
});

const FIVE = ["a:1", "b:1", "c:1", "d:1", "e:1"];
const hostOf = (link) => link.server?.key[0];
const helloCount = (all) => all.flatMap(({ received }) => received.filter((kind) => kind === "hello")).length;

test("an agent leaves a lagging server once, for a fresh one, even if its standby is missing or lags too", async () => {
  await forSeeds(200, (random) => {
    const { clock, link, all, stale, turnStale } = begin(FIVE, () => random.between(0, 999) / 1000);
    clock.advance(random.between(10, 40_000));
    const standby = all.findLast(({ connection }) => connection.isReady).host;
    const sick = [random.pick([standby, "a", "b"]), hostOf(link)];
    // One that has never caught up since its start calls itself fresh.
    turnStale(sick[0], ...random.pick([["lagging"], ["fresh", 2 ** 40]]));
    turnStale(sick[1], "lagging");
    clock.advance(1200);
    expect([...sick, undefined]).not.toContain(hostOf(link));
    stale.clear();
    clock.advance(60_000);
    expect(helloCount(all)).toBe(2);
  });
});

test("the agents of a lagging server spread over all others", async () => {
  await forSeeds(1, (random) => {
    const hosts = Array.from({ length: 400 }, () => {
      const addresses = ["a:1"];
      const { clock, link, turnStale } = begin(addresses, () => random.between(0, 999) / 1000);
      addresses.push(...FIVE);
      clock.advance(20_000);
      turnStale("a", "lagging");
      clock.advance(1200);
      return hostOf(link);
    });
    for (const host of "bcde") expect(hosts.filter((one) => one === host).length).toBeWithin(50, 150);
  });
});

test("without a quorum an agent stays, and dials hardly anybody", () => {
  const { clock, link, all, dialed, turnStale } = begin(FIVE);
  clock.advance(20_000);
  const [host, before] = [hostOf(link), dialed.length];
  // The servers do not notice it at the same moment.
  for (const other of "abcde") turnStale(other, other === host ? "cut-off" : "fresh", 3400);
  clock.advance(200);
  for (const other of "abcde") turnStale(other, "cut-off");
  clock.advance(120_000);
  expect([hostOf(link), helloCount(all)]).toEqual([host, 1]);
  expect(dialed.length - before).toBeLessThan(6);
});

test("an agent connects to a lagging server only if it reaches no other", () => {
  for (const isOtherUp of [true, false]) {
    const { clock, link, all, frozen, turnStale } = begin(["a:1", "b:1"]);
    const [first, other] = all[0].host === "a" ? "ab" : "ba";
    turnStale(first, "behind");
    if (!isOtherUp) frozen.add(other);
    clock.advance(10);
    expect(link.server).toBeUndefined();
    clock.advance(30_000);
    expect(hostOf(link)).toBe(isOtherUp ? other : first);
  }
});

test("an agent leaves a server that is cut off, without a standby and after a long outage of the others", async () => {
  await forSeeds(50, (random) => {
    const { clock, link, frozen, thaw, stale, turnStale } = begin(FIVE, () => random.between(0, 999) / 1000);
    clock.advance(10);
    const first = hostOf(link);
    turnStale(first, "cut-off");
    clock.advance(500);
    const second = hostOf(link);
    expect([first, undefined]).not.toContain(second);
    for (const host of "abcde") if (host !== second) frozen.add(host);
    turnStale(second, "cut-off");
    clock.advance(300_000);
    thaw();
    stale.delete(first);
    clock.advance(21_000);
    expect([second, undefined]).not.toContain(hostOf(link));
  });
});

test("a server that has answered its check is not left for a ping that was just sent", () => {
  const { clock, link, all, frozen, thaw } = begin(["a:1", "b:1"]);
  clock.advance(20_000);
  const { server } = link;
  link.watch(server);
  clock.advance(790);
  frozen.add(hostOf(link));
  server.ping();
  clock.advance(50);
  thaw();
  clock.advance(1000);
  expect([link.server === server, helloCount(all)]).toEqual([true, 1]);
});

const openHosts = (all) => all.filter(({ connection }) => connection.isReady).map(({ host }) => host);

/** An agent with a main connection, which is `all[0]`, and a standby, which is `all[1]`. */
function beginWithStandby(addresses = ["a:1", "b:1", "c:1"], random) {
  const begun = begin(addresses, random);
  begun.clock.advance(20_000);
  return begun;
}

test("a move that is ready only after its server was lost does not end the next connection", () => {
  const { clock, link, all, frozen, thaw } = beginWithStandby();
  frozen.add("z");
  all[0].say({ kind: "leave", to: "z:1" });
  all[0].connection.close();
  clock.advance(500);
  const host = hostOf(link);
  thaw();
  clock.advance(500);
  expect([hostOf(link), helloCount(all)]).toEqual([host, 2]);
});

test("a departing agent says no hello to its next server", () => {
  const { clock, link, all } = beginWithStandby();
  link.beginDeparture();
  all[0].connection.close();
  clock.advance(1000);
  expect([link.connection.key[0], helloCount(all)]).toEqual([all[1].host, 1]);
});

test("the messages of a server that was left do not reach the caches", () => {
  const { clock, all, delivered } = beginWithStandby();
  all[0].say({ kind: "leave", to: "" });
  clock.advance(500);
  delivered.length = 0;
  for (const { say } of all) say({ kind: "listed", refusal: "" });
  expect(delivered).toEqual(["listed"]);
});

test("a silent server is released when another one has welcomed the agent", () => {
  const { clock, all, frozen } = beginWithStandby();
  frozen.add(all[0].host);
  clock.advance(10_000);
  expect([all[0].received.at(-1), all[0].connection.isClosed]).toEqual(["left", true]);
});

test("when the suspect's connection closes, the next slow server takes its place", () => {
  const { clock, link, all, frozen, thaw } = beginWithStandby();
  for (const host of "abc") frozen.add(host);
  link.watch(link.server);
  clock.advance(900);
  all[0].connection.close();
  clock.advance(30_000);
  thaw();
  clock.advance(10);
  expect([hostOf(link), all[1].connection.isClosed]).toEqual([all[1].host, false]);
});

test("a second address of the main server gives no standby", () => {
  expect(openHosts(beginWithStandby(["a:1", "a:2"]).all)).toEqual(["a"]);
});

test("a silent standby is replaced", () => {
  const { clock, all, frozen } = beginWithStandby();
  frozen.add(all[1].host);
  clock.advance(45_000);
  expect(openHosts(all).toSorted()).toEqual(["a", "b", "c"].filter((host) => !frozen.has(host)));
});

test("a lost standby is replaced within 10 s, however often that happens", () => {
  const { clock, link, all } = beginWithStandby();
  for (let count = 0; count < 5; count += 1) {
    link.roles.standby.close();
    clock.advance(10_000);
    expect(openHosts(all)).toHaveLength(2);
  }
});

test.each([
  ["is silent", ({ frozen }, host) => frozen.add(host), 4000],
  ["is cut off", ({ turnStale }, host) => turnStale(host, "cut-off"), 10],
  ["lags", ({ turnStale }, host) => turnStale(host, "lagging"), 10],
])("a stream ends when its server %s just after a ping", (_, fault, withinMs) => {
  const begun = beginWithStandby();
  const { clock, link, all } = begun;
  clock.advance(1010);
  const sent = link.server.requests.forward({ ...REQUEST, isOpenEnded: true });
  fault(begun, all[0].host);
  clock.advance(withinMs);
  expect(Bun.peek(sent).kind).toBe("lost");
});

/** Each server has a join address and a member's address. */
const twoAddressesOf = (hosts) => hosts.flatMap((host) => [`${host}:1`, `${host}:2`]);
const SEVEN = ["a", "b", "c", "d", "e", "f", "g"];

test.each([5, 7])("an agent at a cut-off server finds the only fresh one of %d within 7.5 s", async (size) => {
  await forSeeds(50, (random) => {
    const hosts = SEVEN.slice(0, size);
    const { clock, link, all, frozen, turnStale } = begin(twoAddressesOf(hosts), () => random.float());
    clock.advance(random.between(10, 40_000));
    const main = hostOf(link);
    const fresh = random.pick(hosts.filter((host) => host !== main));
    for (const host of hosts.filter((one) => one !== fresh && one !== main))
      if (random.chance(0.5)) turnStale(host, "cut-off");
      else frozen.add(host);
    turnStale(main, "cut-off");
    clock.advance(7500);
    expect([hostOf(link), helloCount(all)]).toEqual([fresh, 2]);
    clock.advance(60_000);
    expect(openHosts(all).length).toBeLessThanOrEqual(2);
  });
});

test.each([5, 7])("without a quorum of %d, agents dial each address once, and not at the same time", async (size) => {
  await forSeeds(1, (random) => {
    const hosts = SEVEN.slice(0, size);
    const times = Array.from({ length: 50 }).flatMap(() => {
      const { clock, link, all, dialed, stale, turnStale } = begin(twoAddressesOf(hosts), () => random.float());
      clock.advance(40_000);
      // The search for a standby backs off when it draws the main server's other address.
      if (!(link.roles.standby?.currentAt > 0)) clock.advance(300_000);
      dialed.length = 0;
      for (const host of hosts) turnStale(host, "cut-off");
      clock.advance(70_000);
      expect(openHosts(all).toSorted()).toEqual(hosts);
      stale.clear();
      clock.advance(40_000);
      expect([openHosts(all).length, helloCount(all), dialed.length]).toEqual([2, 1, 2 * size - 2]);
      link.stop();
      return dialed;
    });
    for (const inSecond of Map.groupBy(times, (time) => Math.floor(time / 1000)).values())
      expect(inSecond.length).toBeLessThan(times.length / 4);
  });
});

test("each outage tries every address again, as it may lead to another server by then", () => {
  const { clock, dialed, stale, turnStale } = beginWithStandby(twoAddressesOf(["a", "b"]));
  for (let count = 0; count < 2; count += 1) {
    stale.clear();
    clock.advance(20_000);
    dialed.length = 0;
    for (const host of "ab") turnStale(host, "cut-off");
    clock.advance(8000);
    expect(dialed).toHaveLength(2);
  }
});

test("a silent probe is dialed again, and a stopped agent leaves none open", () => {
  const { clock, link, all, frozen, turnStale } = beginWithStandby();
  for (const host of "abc") turnStale(host, "cut-off");
  clock.advance(8000);
  frozen.add(all[2].host);
  clock.advance(15_000);
  frozen.clear();
  clock.advance(60_000);
  expect(all.map(({ connection }) => connection.isReady)).toEqual([true, true, false, true]);
  link.stop();
  clock.advance(60_000);
  expect(openHosts(all)).toEqual([]);
});

test("the invariants hold after any faults, and two connections remain", async () => {
  await forSeeds(50, (random) => {
    const hosts = SEVEN.slice(0, random.between(2, 6));
    const { clock, link, all, frozen, thaw, stale, turnStale } = begin(twoAddressesOf(hosts), () => random.float());
    const steps = [
      thaw,
      (host) => frozen.add(host),
      (host) => stale.delete(host),
      (host) => turnStale(host, random.pick(["cut-off", "cut-off", "lagging"])),
      () => random.pick(all.slice(-4)).connection.close(),
      (host) => all.findLast(({ received }) => received.includes("hello"))?.say({ kind: "leave", to: `${host}:1` }),
    ];
    for (let count = 0; count < 60; count += 1) {
      random.pick(steps)(random.pick(hosts));
      clock.advance(random.pick([1, 50, 1000, 5000]));
      checkInvariants(link);
    }
    thaw();
    stale.clear();
    clock.advance(30_000);
    expect(link.server?.isStale).toBe(false);
    expect(openHosts(all).length).toBeLessThanOrEqual(2);
  });
});

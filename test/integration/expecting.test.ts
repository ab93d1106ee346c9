import { expect, test } from "bun:test";
import { createPrng, err, format, ok, type Prng } from "../../src/base/index.ts";
import {
  allowsTwoGroups,
  bootstrapOrJoin,
  DiscoveredNodes,
  handleClusterCall,
  joinResponseFormat,
  type BootstrapOptions,
  type BootstrapOutcome,
  type Formation,
  type FormationStore,
  type PeerCalls,
} from "../../src/cluster/index.ts";
import type { Identity, Member } from "../../src/node/index.ts";
import { createManualClock, type ManualClock } from "../../src/node/testing/manual-clock.ts";
import { memberOf } from "../../src/raft/testing/fixtures.ts";
import { seedsOf } from "../fuzz.ts";

/** Nodes with the same settings. Their network loses messages at random, and their processes restart. */
class World {
  readonly clock: ManualClock = createManualClock();
  readonly addresses: readonly string[];
  /** The creator of each cluster. */
  readonly creators: string[] = [];
  readonly stops: string[] = [];
  readonly #prng: Prng;
  readonly #expect: number;
  readonly #kept = new Map<string, Formation>();
  readonly #clusters = new Map<string, string>();
  readonly #lives = new Map<string, number>();
  /** What each process has found; gone with it. */
  readonly #found = new Map<string, DiscoveredNodes>();
  /** The addresses that the settings of a node name. */
  joinsOf = (_address: string): readonly string[] => this.addresses;
  /** Set if any number of servers may share the settings. */
  listedOf: ((address: string) => ReturnType<NonNullable<BootstrapOptions["listed"]>>) | undefined;
  isBootstrap = false;
  /** Other names of the addresses. */
  readonly aliases = new Map<string, string>();
  /** The addresses of each name; empty: it does not resolve. A dial of the name takes any of them. */
  readonly records = new Map<string, readonly string[]>();
  lossChance: number;
  /** Pairs "from to" whose link is cut. */
  readonly cut = new Set<string>();

  constructor(prng: Prng, size: number, expected: number, lossChance: number) {
    this.#prng = prng;
    this.#expect = expected;
    this.lossChance = lossChance;
    this.addresses = Array.from({ length: size }, (_, at) => `h${at}:1`);
  }

  clusterOf(address: string): string | undefined {
    return this.#clusters.get(address);
  }

  /** From now on members admit other nodes. */
  isAdmitting = false;

  /** The process begins anew with an empty folder. */
  wipe(address: string): void {
    this.#kept.delete(address);
    this.#clusters.delete(address);
    this.start(address);
  }

  /** The process at this address restarts. It keeps only its data on disk. */
  start(address: string): void {
    const life = (this.#lives.get(address) ?? 0) + 1;
    this.#lives.set(address, life);
    if (this.#clusters.has(address)) return;
    const self = this.#member(address);
    const found = new DiscoveredNodes();
    this.#found.set(address, found);
    const guard = (task: () => void) => (): void => {
      if (this.#lives.get(address) === life) task();
    };
    const { clock } = this;
    void bootstrapOrJoin({
      clock: { ...clock, now: () => clock.now(), at: (at, task) => clock.at(at, guard(task)) },
      random: () => this.#prng.between(0, 1000) / 1000,
      calls: this.#calls(address, life),
      self,
      isBootstrap: this.isBootstrap,
      joinAddresses: () => [...this.joinsOf(address), ...found.addresses],
      configured: () => this.joinsOf(address),
      resolve: async (name) =>
        this.records.get(name)?.length === 0 ? err("unknown") : ok(this.records.get(name) ?? [name]),
      expect: this.#expect,
      listed: this.listedOf && (() => this.listedOf(address)),
      formerCluster: "",
      formations: this.#store(address),
      found,
      note: () => undefined,
    }).then((formed) => this.#onFormed(address, formed));
  }

  #onFormed(address: string, formed: BootstrapOutcome): void {
    if (formed.kind === "stop") {
      this.stops.push(formed.reason);
      return;
    }
    const cluster = formed.kind === "create" ? address.slice(1, 2).padStart(32, "0") : formed.clusterId;
    if (formed.kind === "create") this.creators.push(address);
    this.#clusters.set(address, cluster);
  }

  #member(address: string): Member {
    const incarnation = (this.#lives.get(address) ?? 0).toString(16).padStart(16, "0");
    return memberOf(address.slice(0, 2), { incarnation, name: address, address, admitted: 0 });
  }

  #store(address: string): FormationStore {
    return {
      read: () => this.#kept.get(address),
      write: (formation) => {
        if (formation === undefined) this.#kept.delete(address);
        else this.#kept.set(address, formation);
      },
    };
  }

  #calls(from: string, life: number): PeerCalls {
    const { clock } = this;
    return {
      call: () => undefined,
      ask: (name, { method, body, timeoutMs }, done) => {
        const ip = this.records.get(name)?.length > 0 ? this.#prng.pick(this.records.get(name)) : name;
        const to = this.aliases.get(ip) ?? ip;
        let isOver = false;
        let peer;
        const finish = (outcome: Parameters<typeof done>[0]): void => {
          if (isOver || this.#lives.get(from) !== life) return;
          isOver = true;
          done(outcome, peer);
        };
        clock.at(clock.now() + timeoutMs, () => finish({ kind: "lost", reason: "timeout" }));
        const isLost = (a: string, b: string): boolean =>
          this.cut.has(`${a} ${b}`) || this.#prng.chance(this.lossChance);
        if (isLost(from, to) || !this.#lives.has(to)) return;
        clock.at(clock.now() + this.#prng.between(1, 200), () => {
          const answer = this.#answer(from, to, { method, body });
          if (isLost(to, from)) return;
          const { id, incarnation } = this.#member(to);
          peer = { key: `${id}~${incarnation}` };
          clock.at(clock.now() + this.#prng.between(1, 200), () => finish({ kind: "answer", body: answer }));
        });
      },
    };
  }

  #answer(from: string, address: string, { method, body }: { method: string; body: Uint8Array }): Uint8Array {
    const cluster = this.#clusters.get(address);
    const self = this.#member(address);
    // A cluster is only a name here, so only this test can admit a node.
    if (method === "admit" && cluster !== undefined)
      return format.encode(joinResponseFormat, { kind: "admitted", ...nameOf(cluster) });
    let said: Uint8Array | undefined;
    handleClusterCall(
      {
        clock: this.clock,
        self,
        isBootstrap: this.isBootstrap,
        expect: this.#expect,
        formerCluster: "",
        formations: this.#store(address),
        found: this.#found.get(address) ?? new DiscoveredNodes(),
        identity: () =>
          cluster === undefined ? undefined : { ...nameOf(cluster), nodeId: self.id, incarnation: self.incarnation },
        node: () => undefined,
        onInvited: () => undefined,
        onRefused: () => undefined,
        onClaimed: () => undefined,
      },
      { method, body, peer: { key: "", address: from, clusterId: "", epoch: { counter: 0, random: "" } } },
      (answer) => {
        said = answer;
      },
    );
    if (said === undefined) throw new Error(`${method} was not answered`);
    return said;
  }
}

function nameOf(clusterId: string): Pick<Identity, "clusterId" | "epoch"> {
  return { clusterId, epoch: { counter: 1, random: "00000000" } };
}

test.each([
  ["all others", 1500, ({ addresses }: World) => addresses],
  ["one other", 1000, ({ addresses }: World, own: string) => [addresses.at(addresses.indexOf(own) - 1) ?? own]],
])(
  "nodes that know %s never make two clusters under lost messages and restarts, and make one after them",
  (_, runs, joins) => {
    let withRestarts = 0;
    for (const seed of seedsOf(runs)) {
      const prng = createPrng(seed);
      const [size, expected] = prng.pick([
        [3, 3],
        [3, 2],
        [4, 3],
        [5, 3],
        [5, 4],
      ] as const);
      const world = new World(prng, size, expected, prng.pick([0, 0.1, 0.4]));
      world.joinsOf = (address) => joins(world, address);
      for (let step = 0; step < 60; step += 1) {
        const address = prng.pick(world.addresses);
        if (prng.chance(0.3)) world.start(address);
        if (prng.chance(0.3)) world.cut.add(`${address} ${prng.pick(world.addresses)}`);
        if (prng.chance(0.1)) world.cut.clear();
        world.clock.advance(prng.between(1, 3000));
      }
      expect([seed, world.creators.length <= 1, world.stops]).toEqual([seed, true, []]);
      withRestarts += world.creators.length;
      world.cut.clear();
      world.lossChance = 0;
      for (const address of world.addresses) world.start(address);
      world.clock.advance(200_000);
      const clusters = new Set(world.addresses.map((address) => world.clusterOf(address)));
      expect([seed, world.creators.length, clusters.size, clusters.has(undefined)]).toEqual([seed, 1, 1, false]);
    }
    // Outside of these bounds, the faults were too heavy for any cluster or too light to test anything.
    expect(withRestarts).toBeGreaterThan(runs / 10);
    expect(withRestarts).toBeLessThan(runs);
  },
);

test("the others make a cluster again when its founder lost everything before it let them in", () => {
  const world = new World(createPrng(1), 3, 3, 0);
  for (const address of world.addresses) world.start(address);
  while (world.creators.length === 0) world.clock.advance(100);
  // The others have heard of the cluster and ask for admission, but it has no leader yet.
  world.clock.advance(5000);
  world.wipe(world.creators[0] ?? "");
  world.isAdmitting = true;
  world.clock.advance(600_000);
  expect(new Set(world.addresses.map((address) => world.clusterOf(address))).size).toBe(1);
  expect(world.clusterOf(world.addresses[0] ?? "")).toBeDefined();
});

/** The first `count` servers are the join addresses of all. */
function withExtraServers(world: World, count: number): World {
  const addresses = world.addresses.slice(0, count);
  world.joinsOf = () => addresses;
  world.listedOf = () => ({ addresses });
  return world;
}

test("any number of servers beyond the join addresses never makes a second cluster", () => {
  for (const seed of seedsOf(300)) {
    const prng = createPrng(seed);
    const [size, count, expected] = prng.pick([
      [2, 1, 1],
      [4, 3, 3],
      [7, 3, 3],
      [7, 3, 2],
      [8, 5, 3],
    ] as const);
    const world = withExtraServers(new World(prng, size, expected, prng.pick([0, 0.1])), count);
    for (let step = 0; step < 60; step += 1) {
      const address = prng.pick(world.addresses);
      if (prng.chance(0.5)) world.start(address);
      const lost = prng.chance(0.4) ? world.addresses.filter(() => prng.chance(0.6)) : [];
      for (const to of lost) world.cut.add(`${address} ${to}`);
      if (prng.chance(0.1)) world.cut.clear();
      world.clock.advance(prng.between(1, 3000));
    }
    world.cut.clear();
    world.lossChance = 0;
    for (const address of world.addresses) world.start(address);
    world.clock.advance(200_000);
    const clusters = new Set(world.addresses.map((address) => world.clusterOf(address)));
    expect([seed, world.creators.length, clusters.size, clusters.has(undefined)]).toEqual([seed, 1, 1, false]);
  }
});

// The settings accept each of these, as no server knows whether a name is its own.
test.each([
  [2, 3],
  [2, 4],
  [2, 5],
  [3, 5],
  [3, 6],
  [2, 7],
])(
  "expecting %d of %d names, servers that are not listed make no second cluster in any partition",
  (expected, count) => {
    for (const seed of seedsOf(60)) {
      const prng = createPrng(seed);
      const world = new World(prng, count + 3, expected, 0);
      const names = Array.from({ length: count }, (_, at) => `name-${at}`);
      // Every other list has two spellings of some servers.
      for (const [at, name] of names.entries()) world.aliases.set(name, world.addresses[seed % 2 === 0 ? at : at >> 1]);
      world.joinsOf = () => names;
      world.listedOf = () => (allowsTwoGroups(names.length, expected) ? { addresses: names } : undefined);
      const left = world.addresses.filter(() => prng.chance(0.5));
      const right = world.addresses.filter((address) => !left.includes(address));
      for (const a of left) for (const b of right) world.cut.add(`${a} ${b}`).add(`${b} ${a}`);
      for (const address of world.addresses) world.start(address);
      world.clock.advance(60_000);
      world.cut.clear();
      world.clock.advance(200_000);
      const clusters = new Set(world.addresses.map((address) => world.clusterOf(address)));
      expect([seed, world.creators.length, clusters.size, clusters.has(undefined)]).toEqual([seed, 1, 1, false]);
    }
  },
);

test("extra servers and a listed one that lost its disk make no cluster while the others are unreachable", () => {
  const world = withExtraServers(new World(createPrng(1), 5, 3, 0), 3);
  const [a, b, c, ...extra] = world.addresses;
  for (const address of [a, b, c]) world.start(address);
  world.clock.advance(60_000);
  for (const from of [a, ...extra]) for (const to of [b, c]) world.cut.add(`${from} ${to}`);
  for (const address of [a, ...extra]) world.wipe(address);
  world.clock.advance(200_000);
  expect(world.creators.length).toBe(1);
  world.cut.clear();
  world.clock.advance(200_000);
  expect(new Set(world.addresses.map((address) => world.clusterOf(address)))).toEqual(new Set([world.clusterOf(b)]));
});

/** Each server has its own latest result of a lookup. */
function withChangingLists(world: World): Map<string, readonly string[]> {
  const lists = new Map<string, readonly string[]>();
  world.joinsOf = (address) => lists.get(address) ?? [];
  world.listedOf = (address) => ({
    addresses: world.joinsOf(address),
    isChanging: true,
    isPending: !lists.has(address),
  });
  return lists;
}

test.each([
  ["any part of fewer than twice the expected servers", 5, 0],
  ["a part of many servers that has one in common", 8, 1],
])("lists that change to %s never make two clusters", (_, size, common) => {
  for (const seed of seedsOf(150)) {
    const prng = createPrng(seed);
    const world = new World(prng, size, 3, prng.pick([0, 0.1]));
    const lists = withChangingLists(world);
    for (let step = 0; step < 60; step += 1) {
      const address = prng.pick(world.addresses);
      if (prng.chance(0.5)) world.start(address);
      lists.set(
        address,
        world.addresses.filter((__, at) => at < common || prng.chance(0.3)),
      );
      const lost = prng.chance(0.4) ? world.addresses.filter(() => prng.chance(0.6)) : [];
      for (const to of lost) world.cut.add(`${address} ${to}`);
      if (prng.chance(0.1)) world.cut.clear();
      world.clock.advance(prng.between(1, 3000));
    }
    world.cut.clear();
    world.lossChance = 0;
    for (const address of world.addresses) lists.set(address, world.addresses);
    for (const address of world.addresses) world.start(address);
    world.clock.advance(200_000);
    const clusters = new Set(world.addresses.map((address) => world.clusterOf(address)));
    expect([seed, world.creators.length, clusters.size, clusters.has(undefined)]).toEqual([seed, 1, 1, false]);
  }
});

test.each([
  [2, "stay listed", 0],
  [3, "vanish from the list", 0],
  [2, "vanish from the list", 1],
])("three new servers, beside %d unreachable ones that %s, make %d clusters", (count, fate, clusters) => {
  const world = new World(createPrng(1), 3 + count, 3, 0);
  const lists = withChangingLists(world);
  const fresh = world.addresses.slice(0, 3);
  for (const address of fresh) lists.set(address, world.addresses);
  for (const address of fresh) world.start(address);
  world.clock.advance(20_000);
  if (fate !== "stay listed") for (const address of fresh) lists.set(address, fresh);
  world.clock.advance(200_000);
  expect(world.creators.length).toBe(clusters);
});

test.each([false, true])(
  "a server that may start alone waits for its list, which names it (bootstrap: %p)",
  (isBootstrap) => {
    const world = new World(createPrng(1), 1, isBootstrap ? 0 : 1, 0);
    world.isBootstrap = isBootstrap;
    const lists = withChangingLists(world);
    world.start("h0:1");
    world.clock.advance(60_000);
    expect(world.creators).toEqual([]);
    world.aliases.set("name:1", "h0:1");
    lists.set("h0:1", ["name:1"]);
    world.clock.advance(60_000);
    expect([world.creators, world.stops]).toEqual([["h0:1"], []]);
  },
);

test("two groups that cannot reach each other make one cluster if their lists have one server in common", () => {
  const world = new World(createPrng(1), 7, 3, 0);
  const lists = withChangingLists(world);
  // The common server has the largest key, so neither group needs it to reach the expected number.
  const [left, right, common] = [world.addresses.slice(0, 3), world.addresses.slice(3, 6), world.addresses[6]];
  for (const group of [left, right]) for (const address of group) lists.set(address, [...group, common]);
  for (const a of left) for (const b of right) world.cut.add(`${a} ${b}`).add(`${b} ${a}`);
  for (const address of world.addresses) world.start(address);
  world.clock.advance(200_000);
  expect(world.creators.length).toBe(1);
});

/** All servers have these join addresses. Each also responds at an IPv6 address, which is its own in brackets. */
function withNames(world: World, records: Record<string, readonly string[]>): World {
  const addresses = Object.keys(records);
  for (const name of addresses) world.records.set(name, records[name]);
  for (const address of world.addresses) world.aliases.set(`[${address}]`, address);
  world.joinsOf = () => addresses;
  world.listedOf = () => (allowsTwoGroups(addresses.length, 3) ? { addresses } : undefined);
  return world;
}

const ipv6 = (addresses: readonly string[]) => addresses.map((address) => `[${address}]`);
const dead = (count: number) => Array.from({ length: count }, (_, at) => `dead${at}:1`);

function partition(world: World, left: readonly string[], right: readonly string[]): void {
  for (const a of left) for (const b of right) world.cut.add(`${a} ${b}`).add(`${b} ${a}`);
}

function expectOneCluster(world: World, seed = 1): void {
  world.clock.advance(200_000);
  const clusters = new Set(world.addresses.map((address) => world.clusterOf(address)));
  expect([seed, world.creators.length, clusters.size, clusters.has(undefined)]).toEqual([seed, 1, 1, false]);
}

test.each([
  ["IPv4", (all) => all],
  ["IPv6", ipv6],
  ["both families", (all) => [...ipv6(all), ...all]],
  ["IPv6 for some", (all) => [...ipv6(all.slice(0, 3)), ...all]],
  ["a dead family", (all) => [...dead(9), ...ipv6(all)]],
  ["dead addresses", (all) => [...dead(2), ...all]],
])("servers behind one name with %s make one cluster in any partition", (_, recordsOf) => {
  for (const seed of seedsOf(60)) {
    const prng = createPrng(seed);
    const world = withNames(new World(prng, prng.pick([3, 6, 6, 7, 8]), 3, prng.pick([0, 0.1])), { name: [] });
    const sides = Map.groupBy(world.addresses, () => prng.pick(["left", "right", "left", "right", "both"]));
    partition(world, sides.get("left") ?? [], sides.get("right") ?? []);
    for (const address of world.addresses) world.start(address);
    // The name does not resolve at first, and lookups fail again later.
    for (let step = 1; step <= 5; step += 1) {
      world.clock.advance(20_000);
      world.records.set("name", step % 2 === 0 ? [] : recordsOf(world.addresses));
    }
    world.cut.clear();
    world.lossChance = 0;
    expectOneCluster(world, seed);
  }
});

test.each([false, true])("new servers behind the name of a cluster join it (bootstrap: %p)", (isBootstrap) => {
  for (const seed of seedsOf(30)) {
    const world = new World(createPrng(seed), isBootstrap ? 2 : 6, isBootstrap ? 0 : 3, 0);
    world.isBootstrap = isBootstrap;
    const old = world.addresses.slice(world.addresses.length / 2);
    withNames(world, { name: old });
    for (const address of old) world.start(address);
    world.clock.advance(60_000);
    world.records.set("name", world.addresses);
    for (const address of world.addresses) world.start(address);
    expectOneCluster(world, seed);
  }
});

test("a name of one server counts once, whatever other addresses it has", () => {
  const world = new World(createPrng(1), 3, 3, 0);
  const records = world.addresses.map((own) => [`name-${own}`, [...dead(6), own, `second-${own}`, `[${own}]`]]);
  for (const own of world.addresses) world.aliases.set(`second-${own}`, own);
  withNames(world, { ...Object.fromEntries(records), unknown: [], down: dead(6) });
  for (const address of world.addresses) world.start(address);
  expectOneCluster(world);
});

test("many servers behind one name do not outvote the other join addresses", () => {
  const world = new World(createPrng(1), 9, 3, 0);
  const single = world.addresses.slice(0, 4);
  const shared = world.addresses.slice(4);
  withNames(world, { shared, ...Object.fromEntries(single.map((own) => [`name-${own}`, [own]])) });
  partition(world, single, shared);
  for (const address of world.addresses) world.start(address);
  world.clock.advance(60_000);
  expect(world.creators).toEqual(["h0:1"]);
});

test("three servers make no cluster when their name drops three unreachable ones", () => {
  const world = new World(createPrng(1), 3, 3, 0);
  withNames(world, { name: [...world.addresses, ...dead(3)] });
  for (const address of world.addresses) world.start(address);
  world.clock.advance(20_000);
  world.records.set("name", world.addresses);
  world.clock.advance(60_000);
  expect(world.creators).toEqual([]);
});

test("a promise counts only from the server that was asked for it", () => {
  const world = withNames(new World(createPrng(1), 2, 2, 0), { name: ["moving"] });
  world.joinsOf = (address) => (address === "h0:1" ? ["name"] : []);
  world.aliases.set("moving", "h1:1");
  for (const address of world.addresses) world.start(address);
  world.clock.advance(1);
  world.aliases.set("moving", "h0:1");
  world.clock.advance(1300);
  expect(world.creators).toEqual([]);
});

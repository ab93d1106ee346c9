// Real shippers and state machines on a modelled Raft, an unreliable store and a manual clock.
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { forSeeds, HAS_USUAL_SEEDS } from "../fuzz.ts";
import { createPrng, utf8, type Prng } from "../../src/base/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { readCatalog, type Catalog } from "../../src/backup/archive/catalog.ts";
import { replayFrom } from "../../src/backup/archive/replay.ts";
import { atIndex, readerOf, restored } from "../../src/backup/archive/testing/restore.ts";
import { verifyTimeline } from "../../src/backup/archive/verify.ts";
import { MemoryStore } from "../../src/backup/store/testing/memory-store.ts";
import { ModelCluster } from "../../src/backup/shipper/testing/model-cluster.ts";
import { KEEP_MS } from "../../src/backup/shipper/testing/model-server.ts";
import { storeAt } from "../../src/backup/shipper/testing/model-site.ts";
import { LATE_MS_MAX, STEP_MS, type World } from "../../src/backup/shipper/testing/unreliable-store.ts";

const STEPS = 500;
const YEAR_MS = 365 * 86_400_000;
const AUDIT_EVERY_STEPS = 25;
/** Longer than the longest backoff. */
const SETTLE_MS_MAX = 3_700_000;

let compress;
// In another thread it would end at no certain time of the manual clock.
beforeAll(() => {
  compress = spyOn(Bun, "zstdCompress").mockImplementation(async (bytes) => Bun.zstdCompressSync(bytes));
});
afterAll(() => compress.mockRestore());

interface Scenario {
  readonly hasClockSteps?: boolean;
  readonly hasClone?: boolean;
}

class Run {
  readonly events: string[] = [];
  readonly clock = createManualClock();
  readonly site = { disk: new MemoryStore(), keys: [1] };
  readonly store = storeAt(this.site);
  readonly #reader = readerOf(this.store);
  readonly world: World;
  readonly clusters: ModelCluster[];
  /** The points that were restored, each with the elapsed time at which it was written. */
  readonly #offered = new Map<string, number>();
  #hasSteppedClock = false;

  constructor(readonly random: Prng) {
    const { clock, site, events } = this;
    const note = (event) => void events.push(event);
    this.world = { clock, random, faultRate: 0, work: [], note };
    this.clusters = [new ModelCluster(this.world, { clusterId: "a".repeat(32), site })];
  }

  async step(replication: number) {
    for (const cluster of this.clusters) cluster.replicate(replication);
    this.clock.advance(STEP_MS);
    await Promise.all(this.world.work.splice(0));
  }

  async idle(ms: number) {
    for (let passed = 0; passed < ms; passed += STEP_MS) await this.step(1);
  }

  act(cluster: ModelCluster, { hasClockSteps }: Scenario) {
    const { random, clock, world } = this;
    const key = utf8(`k/${random.between(0, 8)}`);
    const server = random.pick(cluster.servers);
    if (random.chance(0.25)) {
      const value = utf8(String(random.between(0, 1e9)).repeat(random.pick([1, 1, 30])));
      cluster.write({ kind: "kv-set", key, value, flags: 0n });
    }
    if (random.chance(0.005)) cluster.write({ kind: "history-erase", key, isPrefix: false });
    if (random.chance(0.005))
      cluster.write({ kind: "settings-advance-index", to: cluster.states.at(-1).stateIndex + 1000 });
    if (random.chance(0.02)) world.faultRate = random.pick([0, 0, 0.1, 0.3, 0.9]);
    if (random.chance(0.015)) cluster.elect();
    if (random.chance(0.008)) {
      cluster.leader.pausedUntil = clock.now() + random.between(500, 30_000);
      cluster.elect();
    }
    if (random.chance(0.008)) cluster.restart(server);
    if (random.chance(0.03))
      server.compactedIndex = Math.max(server.compactedIndex, server.fsm.appliedIndex - random.pick([0, 5, 30]));
    if (hasClockSteps && random.chance(0.008)) {
      this.#hasSteppedClock = true;
      cluster.stepClock(random.pick([-1, 1]) * random.between(3000, 90_000));
    }
    if (hasClockSteps && random.chance(0.004)) {
      this.#hasSteppedClock = true;
      const offMs = random.pick([-1, 1]) * YEAR_MS;
      cluster.stepClock(offMs, true);
      clock.at(clock.now() + 10_000, () => cluster.stepClock(-offMs, true));
    }
  }

  /** Restores each point that is offered. A later audit restores only the new points, and the ends of each range. */
  async audit(): Promise<Catalog> {
    const catalog = await readCatalog(this.#reader, { isWhole: true });
    const offered = new Set<string>();
    for (const { name: timeline, ranges } of catalog.timelines)
      for (const { from, to } of ranges) {
        const writer = this.clusters.find(({ entries }) => entries[to.index - 1]?.chain === to.chain);
        expect(writer, `${to.name} ends with a committed entry`).toBeDefined();
        for (let index = from.index; index <= to.index; index++) {
          const { stateIndex, hash, elapsedMs } = writer.states[index - 1];
          const point = `${timeline} ${index} ${hash}`;
          offered.add(point);
          if (this.#offered.has(point) && index !== from.index && index !== to.index) continue;
          // Alone in its catalog, as a restore also replays the last timeline to find later erasures.
          const only = { ...catalog, timelines: catalog.timelines.filter(({ name }) => name === timeline) };
          const got = await replayFrom(readerOf(this.store), only, { timeline, ...atIndex(stateIndex) });
          expect([got.index, got.stateHash, got.warnings], point).toEqual([index, hash, []]);
          this.#offered.set(point, elapsedMs);
        }
      }
    if (!this.#hasSteppedClock) this.#checkDates(catalog);
    if (this.#offered.size > 0) expect(offered.size, "retention leaves a backup").toBeGreaterThan(0);
    if (this.clusters.length === 1) this.#checkNothingIsLost(catalog, offered);
    return catalog;
  }

  /** A restore to a time, and `prune`, rely on it: the cluster had a snapshot's state at the time in its name. */
  #checkDates({ timelines }: Catalog) {
    for (const { name, index, chain, time } of timelines.flatMap(({ snapshots }) => snapshots)) {
      const writers = this.clusters.filter(({ entries }) => entries[index - 1]?.chain === chain);
      const hadIt = ({ states }) => states[index - 1].wall <= time && time <= (states[index]?.wall ?? Infinity);
      expect(writers.some(hadIt), `the date of ${name}`).toBe(true);
    }
  }

  /** Only a clone may take back what was offered, by a fork. */
  #checkNothingIsLost(catalog: Catalog, offered: ReadonlySet<string>) {
    const stateOf = (point) => point.slice(point.indexOf(" "));
    const states = new Set([...offered].map(stateOf));
    const keptSince = this.clusters[0].elapsedMs() - KEEP_MS;
    const young = [...this.#offered].filter(([, elapsedMs]) => elapsedMs > keptSince).map(([point]) => point);
    expect(young.filter((point) => !states.has(stateOf(point)))).toEqual([]);
    expect(catalog.timelines.filter(({ forkAt }) => forkAt !== undefined)).toEqual([]);
    const { leader, servers } = this.clusters[0];
    const { shipped } = leader.shipper.status();
    const ends = catalog.timelines.flatMap(({ ranges }) => ranges.map(({ to }) => to.stateIndex));
    if (shipped)
      expect(Math.max(...ends), "the status claims no more than is there").toBeGreaterThanOrEqual(shipped.index);
    const problems = servers.flatMap(({ shipper }) => shipper.status().problems);
    const alarms = problems.filter(({ kind }) => ["gap", "fork", "configuration"].includes(kind));
    expect(alarms).toEqual([]);
  }

  /** Without faults, the leader catches up, and then rests. */
  async settle(cluster: ModelCluster) {
    this.world.faultRate = 0;
    await this.idle(LATE_MS_MAX + 30_000);
    const isSettled = () => {
      const { state, lagMs, isSnapshotDue, problems } = cluster.leader.shipper.status();
      const isExpected = this.clusters.length === 1 ? state === "ok" : problems.some(({ kind }) => kind === "fork");
      return isExpected && lagMs === 0 && !isSnapshotDue;
    };
    for (let ms = 0; ms < SETTLE_MS_MAX && !isSettled(); ms += 1000) await this.idle(1000);
    const state = this.clusters.length === 1 ? "ok" : "failing";
    expect(cluster.leader.shipper.status()).toMatchObject({ state, lagMs: 0, isSnapshotDue: false });
  }
}

async function simulate(random: Prng, scenario: Scenario): Promise<Run> {
  const run = new Run(random);
  const [cluster] = run.clusters;
  const cloneAt = scenario.hasClone ? random.between(20, STEPS - 100) : -1;
  for (let step = 1; step <= STEPS; step++) {
    const copyOf = { cluster, entryCount: Infinity };
    if (step === cloneAt)
      run.clusters.push(new ModelCluster(run.world, { clusterId: cluster.clusterId, site: run.site, copyOf }));
    for (const one of run.clusters) run.act(one, scenario);
    await run.step(0.2);
    if (step % AUDIT_EVERY_STEPS === 0) await run.audit();
  }
  for (const one of run.clusters) await run.settle(one);
  await run.audit();
  for (const one of run.clusters) {
    // Where several timelines may be the latest, a restore asks for one.
    const timeline = scenario.hasClone ? one.leader.shipper.status().timeline : undefined;
    expect((await restored(run.store, { timeline })).stateHash).toBe(one.states.at(-1).hash);
  }
  await run.idle(25_000);
  const isAlarmed = ({ leader }) => leader.shipper.status().problems.some(({ kind }) => kind === "fork");
  if (scenario.hasClone) expect(run.clusters.every(isAlarmed), "both notice the other").toBe(true);
  const before = run.events.length;
  await run.idle(45_000);
  expect(run.events.slice(before), "an idle cluster uploads nothing").not.toContain("put");
  return run;
}

const COVERED = ["lost put", "late put", "delete", "timeline continued", "timeline compacted"];
/** A scenario takes about 15 s of CPU time, and gets a twentieth of a core while the tests with timeouts run. */
const TIME_LIMIT_MS = 900_000;

test.each([
  ["elections, pauses, crashes, compaction and a failing store", {}, COVERED],
  ["clock steps as well", { hasClockSteps: true }, COVERED],
  ["a clone of the cluster as well", { hasClone: true }, [...COVERED, "timeline fork"]],
])(
  "every offered point restores the state that the cluster had, with %s",
  async (_, scenario, covered) => {
    const seen = new Set<string>();
    await forSeeds(6, async (random) => {
      for (const event of (await simulate(random, scenario)).events) seen.add(event);
    });
    if (HAS_USUAL_SEEDS) expect(covered.filter((event) => !seen.has(event))).toEqual([]);
  },
  TIME_LIMIT_MS,
);

test.each([196, 330])("clock steps cause no alarm with seed %d", async (seed) => {
  await simulate(createPrng(seed), { hasClockSteps: true });
});

test("a seed always runs alike", async () => {
  const outcome = async () => {
    const { events, site } = await simulate(createPrng(1), {});
    return [events, [...site.disk.objects.keys()]];
  };
  expect(await outcome()).toEqual(await outcome());
});

function write(cluster: ModelCluster) {
  cluster.write({ kind: "kv-set", key: utf8("k"), value: utf8(String(cluster.entries.length)), flags: 0n });
}

/** The leader compacts a write before it is shipped. Returns the timeline that it begins. */
async function overtake(run: Run, cluster: ModelCluster): Promise<string> {
  const { leader } = cluster;
  write(cluster);
  leader.applyTo(cluster.entries.length);
  leader.compactedIndex = cluster.entries.length;
  for (let step = 0; step < 100 && !run.events.includes("timeline compacted"); step++) await run.step(1);
  expect(run.events).toContain("timeline compacted");
  return leader.shipper.status().timeline;
}

test("a deposed leader's late first snapshot does not leave the latest backup ambiguous", async () => {
  const run = new Run(createPrng(1));
  const [cluster] = run.clusters;
  await run.idle(5000);
  const stray = await overtake(run, cluster);
  const late = [...run.site.disk.objects].filter(([name]) => name.startsWith(stray));
  for (const [name] of late) run.site.disk.objects.delete(name);
  cluster.restart(cluster.leader);
  while (cluster.leader.compactedIndex > 0) cluster.elect();
  await run.idle(5000);
  write(cluster);
  await run.idle(2000);
  for (const [name, bytes] of late) run.site.disk.objects.set(name, bytes);
  expect((await restored(run.store)).stateHash).toBe(cluster.states.at(-1).hash);
});

test("some time after a key was rotated, nothing needs the old one", async () => {
  const run = new Run(createPrng(1));
  const [cluster] = run.clusters;
  await run.idle(5000);
  for (const { site } of cluster.servers) site.keys = [2, 1];
  for (let ms = 0; ms < 3 * KEEP_MS; ms += 5000) {
    write(cluster);
    await run.idle(5000);
  }
  const reader = readerOf(storeAt({ ...run.site, keys: [2] }));
  const catalog = await readCatalog(reader, { isWhole: true });
  expect(catalog).toMatchObject({ ignored: [], timelines: [{ record: { servers: [{ name: "a" }] } }] });
  expect(await verifyTimeline(reader, catalog, catalog.timelines[0])).toEqual([]);
});

test("a timeline that begins after the clock was set back is the latest", async () => {
  const run = new Run(createPrng(1));
  const [cluster] = run.clusters;
  await run.idle(60_000);
  write(cluster);
  await run.idle(5000);
  cluster.stepClock(-30_000);
  const timeline = await overtake(run, cluster);
  expect(await restored(run.store)).toMatchObject({ timeline, stateHash: cluster.states.at(-1).hash });
});

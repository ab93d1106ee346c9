// An operator's mistakes against real shippers: when the status is ok after a check, a new cluster restores every
// write that it reported. backup-model.test.ts checks every point and retention, with a store that only fails.
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { backupStatusFields, provenByAll } from "../../src/app/index.ts";
import { objectName, parseObjectName, parseTimelineName, timelineName } from "../../src/backup/archive/layout.ts";
import { abandonRivals, rivalsOf } from "../../src/backup/archive/resolve.ts";
import { catalogOf, restored } from "../../src/backup/archive/testing/restore.ts";
import { ModelCluster } from "../../src/backup/shipper/testing/model-cluster.ts";
import { storeAt } from "../../src/backup/shipper/testing/model-site.ts";
import { LATE_MS_MAX, STEP_MS } from "../../src/backup/shipper/testing/unreliable-store.ts";
import { MemoryStore } from "../../src/backup/store/testing/memory-store.ts";
import { createPrng, utf8 } from "../../src/base/index.ts";
import { INDEX_MARGIN, PARENT_CLUSTER } from "../../src/fsm/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { forSeeds, HAS_USUAL_SEEDS } from "../fuzz.ts";

/** Steps between two mistakes, which leave time for a check. */
const ROUND_STEPS = 56;
const ROUNDS = 4;
const SEEDS = Number(process.env["SEEDS"] ?? 30);
/** Longer than the longest backoff. */
const SETTLE_STEPS_MAX = 4000;
const YEAR_MS = 365 * 86_400_000;

let compress;
// In another thread it would end at no certain time of the manual clock.
beforeAll(() => {
  compress = spyOn(Bun, "zstdCompress").mockImplementation(async (bytes) => Bun.zstdCompressSync(bytes));
});
afterAll(() => compress.mockRestore());

class Run {
  clock = createManualClock();
  site = { disk: new MemoryStore(), keys: [1] };
  /** The first is the one that the operator cares for. */
  clusters = [];
  /** What was drawn, and what the oracle has done. */
  events = [];
  /** The kinds of problem that the mistakes so far can explain. */
  explained = new Set();
  /** Names that no server has written. */
  added = [];
  /** By cluster: when anybody but its leader last changed a store or its settings. */
  #disturbedAt = new Map();
  /** By process: its proof, and when the store was as the proof saw it. */
  #proofs = new WeakMap();
  #testedAt = -Infinity;
  #clusterCount = 0;

  constructor(random) {
    this.random = random;
    this.world = { clock: this.clock, random, faultRate: 0, work: [], note: () => {} };
    this.start({});
  }

  get main() {
    return this.clusters[0];
  }

  start(options) {
    const clusterId = String(++this.#clusterCount).repeat(32);
    const onPut = (server) => this.disturb(this.clusters.filter(({ leader }) => leader !== server));
    this.clusters.push(new ModelCluster(this.world, { clusterId, site: this.site, onPut, ...options }));
    return this.clusters.at(-1);
  }

  /** The cluster that was started last takes the place of the first. */
  replaceMain() {
    this.main.lose();
    this.clusters[0] = this.clusters.pop();
  }

  disturb(clusters = this.clusters) {
    for (const cluster of clusters) this.#disturbedAt.set(cluster, this.clock.now());
  }

  /** As `konsul backup status` puts it together. */
  statusOf({ leader, servers }) {
    const [own, ...others] = [leader, ...servers.filter((server) => server !== leader)].map(({ shipper }) =>
      backupStatusFields(shipper.status(), "a"),
    );
    return { ...own, problems: [own, ...others].flatMap(({ problems }) => problems), ...provenByAll(own, others) };
  }

  async step(isBusy) {
    for (const cluster of this.clusters) {
      if (isBusy) this.#act(cluster);
      cluster.replicate(isBusy ? 0.5 : 1);
    }
    this.clock.advance(STEP_MS);
    await Promise.all(this.world.work.splice(0));
    for (const cluster of this.clusters) await this.#judge(cluster);
  }

  #act(cluster) {
    const { random } = this;
    const server = random.pick(cluster.servers);
    const [key, value] = [utf8(`k/${random.between(0, 4)}`), utf8(String(random.between(0, 1e9)))];
    if (random.chance(0.12)) cluster.write({ kind: "kv-set", key, value, flags: 0n });
    if (random.chance(0.012)) cluster.elect();
    if (random.chance(0.006)) cluster.restart(server);
    if (random.chance(0.02))
      server.compactedIndex = Math.max(server.compactedIndex, server.fsm.appliedIndex - random.pick([0, 30]));
  }

  /** When the store was as the server's present proof saw it. */
  #provenAt(server) {
    const { proof } = server.shipper.status();
    if (proof !== undefined && proof !== this.#proofs.get(server)?.proof)
      this.#proofs.set(server, { proof, at: server.inspectedAt });
    return proof === undefined ? -Infinity : this.#proofs.get(server).at;
  }

  async #judge(cluster) {
    const provenAt = Math.min(...cluster.servers.map((server) => this.#provenAt(server)));
    const { state, index, problems } = this.statusOf(cluster);
    const alarms = problems.filter(({ kind }) => ["gap", "fork", "configuration"].includes(kind));
    expect(alarms.filter(({ kind }) => !this.explained.has(kind))).toEqual([]);
    const isChecked = provenAt > (this.#disturbedAt.get(cluster) ?? -1);
    if (state !== "ok" || !isChecked || this.clock.now() - this.#testedAt < 3000) return;
    this.#testedAt = this.clock.now();
    await this.expectRestore(cluster, index);
  }

  /** With the settings of any of its servers. */
  async expectRestore(cluster, index) {
    const got = await restored(storeAt(this.random.pick(cluster.servers).site));
    expect(got.stateIndex).toBeGreaterThanOrEqual(index);
    expect([got.clusterId, got.stateHash]).toEqual([cluster.clusterId, cluster.states[got.index - 1]?.hash]);
    this.events.push("restored");
  }
}

/** A new cluster with the data of the first, as far as the backup can tell. */
function restoreElsewhere(run, options) {
  const { clusterId, states } = run.main;
  const child = run.start({ neighbours: run.random.chance(0.5) ? [...run.clusters] : [], ...options });
  if (options.epoch === undefined) child.write({ kind: "settings-set", name: PARENT_CLUSTER, text: clusterId });
  child.write({ kind: "settings-advance-index", to: states.at(-1).stateIndex + 2 * INDEX_MARGIN });
  child.replicate(1);
}

function copyDisks(run) {
  const { main: cluster, random } = run;
  const entryCount = Math.max(4, cluster.entries.length - random.pick([0, 3, 20]));
  run.start({ clusterId: cluster.clusterId, epoch: cluster.epoch, copyOf: { cluster, entryCount } });
}

/** Mostly one of the newest, which a restore needs. */
function anyObject({ site, random }) {
  const objects = [...site.disk.objects];
  return objects.length === 0 ? undefined : random.pick(objects.slice(random.pick([0, -1, -3, -8])));
}

function otherName(run, name) {
  const object = parseObjectName(name);
  if (object === undefined) return `indexes/${run.random.pick(["9007199254740000", "0000000000009000"])}`;
  const moved = { ...parseTimelineName(object.timeline), startedAt: run.main.wall() + 1 };
  const changes = [
    { timeline: timelineName(moved) },
    { timeline: timelineName({ ...moved, epoch: 9 }) },
    { timeline: timelineName({ ...moved, clusterId: "f".repeat(32) }), parent: moved.clusterId },
    { time: object.time + 1 },
    { chain: 7 },
    { index: object.index + run.random.pick([1, 5, 1e6]), stateIndex: object.stateIndex + 1e6 },
  ];
  return objectName({ ...object, ...run.random.pick(changes), ...run.random.pick(changes) });
}

function add(run, bytesOf) {
  const [name, bytes] = anyObject(run) ?? [];
  const other = name && otherName(run, name);
  if (other === undefined || run.site.disk.objects.has(other)) return;
  run.added.push(other);
  run.site.disk.objects.set(other, bytesOf(bytes));
}

/** Each with the kinds of problem that it may cause. */
const MISTAKES = {
  "wrong clock": [
    [],
    ({ main, random, clock }) => {
      const offMs = random.pick([-1, 1]) * random.pick([30_000, 7_200_000, YEAR_MS]);
      main.stepClock(offMs);
      if (random.chance(0.5)) main.restart(main.leader);
      if (random.chance(0.7)) clock.at(clock.now() + 10_000, () => main.stepClock(-offMs));
    },
  ],
  "failing store": [
    [],
    ({ world, clock, random }) => {
      world.faultRate = random.pick([0.2, 0.9]);
      clock.at(clock.now() + 5000, () => (world.faultRate = 0));
    },
  ],
  "total loss": [
    [],
    async (run) => {
      const { main, world } = run;
      main.lose();
      // An upload that arrives after the next cluster has begun is a real fork.
      for (let ms = 0; ms < (world.hasFailed ? LATE_MS_MAX : 500); ms += STEP_MS) await run.step(false);
      restoreElsewhere(run, run.random.chance(0.3) ? { clusterId: main.clusterId, epoch: main.epoch + 1 } : {});
      run.replaceMain();
    },
  ],
  "unshared store": [
    ["configuration", "gap"],
    ({ main, random }) => {
      const { site } = random.pick(main.servers);
      const objects = random.chance(0.5) ? [...site.disk.objects] : [];
      site.disk = new MemoryStore();
      for (const [name, bytes] of objects) site.disk.objects.set(name, bytes);
    },
  ],
  "different keys": [
    ["configuration"],
    ({ main, random }) => {
      const server = random.pick(main.servers);
      server.site.keys = random.pick([[2], [2, 1], [1, 2]]);
      server.shipper.readAgain();
    },
  ],
  "rolled-back disks": [
    ["fork"],
    (run) => {
      copyDisks(run);
      run.replaceMain();
    },
  ],
  "copied disks": [["fork"], copyDisks],
  rehearsal: [["fork"], (run) => restoreElsewhere(run, {})],
  "unrelated cluster": [["fork"], (run) => run.start({})],
  "copied object": [["gap", "fork"], (run) => add(run, (bytes) => bytes)],
  "added object": [["gap", "fork"], (run) => add(run, () => new Uint8Array())],
  "damaged object": [
    ["gap", "configuration"],
    (run) => {
      const [name, bytes] = anyObject(run) ?? [];
      if (bytes?.length > 0)
        run.site.disk.objects.set(
          name,
          run.random.pick([new Uint8Array(), Uint8Array.from(bytes).with(bytes.length - 1, bytes.at(-1) ^ 1)]),
        );
    },
  ],
  "deleted objects": [
    ["gap", "configuration"],
    (run) => {
      const part = run.random.pick([anyObject(run)?.[0], "/snapshots/", "/records/", "/"]);
      for (const name of run.site.disk.objects.keys()) if (name.includes(part)) run.site.disk.objects.delete(name);
    },
  ],
};

/** Does what the messages say, until the status is ok. */
async function repair(run) {
  const { main, site } = run;
  for (const other of run.clusters.splice(1)) other.lose();
  for (const name of run.added) site.disk.objects.delete(name);
  site.keys = [1, 2];
  for (const server of main.servers) Object.assign(server.site, site);
  run.disturb();
  const restores = () => run.events.filter((event) => event === "restored").length;
  const before = restores();
  for (let step = 0; step < SETTLE_STEPS_MAX; step++) {
    await run.step(false);
    const { state, index, timeline, problems } = run.statusOf(main);
    if (state === "ok" && restores() > before && index === main.states.at(-1).stateIndex)
      return run.expectRestore(main, index);
    if (step % 20 !== 19 || !problems.some(({ kind }) => kind === "fork")) continue;
    const catalog = await catalogOf(storeAt(site));
    const own = catalog.timelines.find(({ name }) => name === timeline);
    if (own?.gaps.length !== 0 || own.forkAt !== undefined) continue;
    await abandonRivals(storeAt(site), own, rivalsOf(catalog, own));
    run.disturb();
    run.events.push("resolved");
  }
  throw new Error(`The status stays ${JSON.stringify(run.statusOf(main))}`);
}

async function simulate(random) {
  const run = new Run(random);
  try {
    for (let round = 0; round < ROUNDS; round++) {
      for (let step = random.between(ROUND_STEPS / 4, ROUND_STEPS); step > 0; step--) await run.step(true);
      const name = random.pick(Object.keys(MISTAKES));
      const [kinds, make] = MISTAKES[name];
      run.events.push(name);
      run.world.hasFailed ||= name === "failing store";
      for (const kind of kinds) run.explained.add(kind);
      await make(run);
      run.disturb();
    }
    for (let step = 0; step < ROUND_STEPS; step++) await run.step(true);
    await repair(run);
  } catch (cause) {
    console.log(
      `At ${run.clock.now()} ms, after: ${run.events.join(", ")}\n${[...run.site.disk.objects.keys()].join("\n")}`,
    );
    throw cause;
  }
  return run.events;
}

test(
  "when the status is ok after a check, a new cluster restores every write that it reported",
  async () => {
    const seen = new Set();
    await forSeeds(SEEDS, async (random) => {
      for (const event of await simulate(random)) seen.add(event);
    });
    if (HAS_USUAL_SEEDS) expect([...Object.keys(MISTAKES), "resolved"].filter((event) => !seen.has(event))).toEqual([]);
  },
  10_000 * Math.max(30, SEEDS),
);

test.each([666, 948])("a second cluster with another key is a fork, not damage (seed %d)", async (seed) => {
  expect(await simulate(createPrng(seed))).toContain("different keys");
});

test("a seed always runs alike", async () => {
  expect(await simulate(createPrng(1))).toEqual(await simulate(createPrng(1)));
});

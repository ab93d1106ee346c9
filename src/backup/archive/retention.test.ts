import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { parseObjectName } from "./layout.ts";
import { latestTimeline, timelineNamed } from "./lineage.ts";
import { abandonRivals, rivalsOf } from "./resolve.ts";
import { expiredObjects, prunePlan } from "./retention.ts";
import { ArchiveWriter, START } from "./testing/archive-writer.ts";
import { atIndex, atTime, catalogOf, namesIn, readerOf, restored } from "./testing/restore.ts";

const HOUR_MS = 3_600_000;

/** Returns the names of the snapshots. */
async function live(cluster, random, steps) {
  const snapshots = [await cluster.begin()];
  for (let step = 0; step < steps; step++) {
    cluster.put("a", String(step));
    await cluster.ship();
    if (random.chance(0.3)) snapshots.push(await cluster.snapshot());
    else if (random.chance(0.15)) {
      cluster.put("unshipped");
      snapshots.push(await cluster.begin());
    }
  }
  return snapshots;
}

async function expiredBefore(store, { timeline, wall }, before) {
  const options = { timeline, now: wall, keepMs: wall - before };
  return namesIn(store, await expiredObjects(readerOf(store), await catalogOf(store), options));
}

test("retention keeps every state since the limit and two intact snapshots, and never leaves a gap", async () => {
  let deleted = 0;
  await forSeeds(30, async (random) => {
    const store = new MemoryStore();
    const stranger = await new ArchiveWriter(store, "b", START - HOUR_MS).begin();
    const cluster = new ArchiveWriter(store);
    const snapshots = await live(cluster, random, 15);
    const verified = snapshots.filter((_, at) => at === snapshots.length - 1 || random.chance(0.6));
    const damaged = snapshots.filter((name) => !verified.includes(name)).map((name) => [name, store.objects.get(name)]);
    for (const [name, bytes] of damaged) store.objects.set(name, bytes.subarray(0, -1));
    const before = random.between(START - 10_000, cluster.wall + 50_000);
    const whole = await catalogOf(store);
    const expired = await expiredBefore(store, cluster, before);
    for (const [name, bytes] of damaged) store.objects.set(name, bytes);
    for (const name of expired) {
      await store.delete(name);
      deleted += 1;
      const { timelines } = await catalogOf(store);
      expect(timelines.filter(({ ranges, gaps }) => ranges.length > 0 && gaps.length > 0)).toEqual([]);
    }
    expect([stranger, ...verified.slice(-2)].filter((name) => !store.objects.has(name))).toEqual([]);
    for (const { name: timeline, ranges } of whole.timelines.slice(1))
      for (const { time, hash } of cluster.states.slice(1)) {
        if (time < before || time < ranges[0].from.time || time > ranges[0].to.time) continue;
        expect((await restored(store, { timeline, ...atTime(time) })).stateHash).toBe(hash);
      }
    // Nothing more than that stays.
    const left = (await catalogOf(store)).timelines.slice(1).flatMap((timeline) => timeline.snapshots);
    const stillVerified = left.slice(1).filter(({ name }) => verified.includes(name));
    expect(stillVerified.length < 2 || stillVerified[0].time > before).toBe(true);
  });
  expect(deleted).toBeGreaterThan(50);
});

test("a copy of the cluster deletes nothing that the other wrote meanwhile, nor does a cluster delete its parent's", async () => {
  const store = new MemoryStore();
  await new ArchiveWriter(store, "b", START - HOUR_MS).begin();
  const original = new ArchiveWriter(store);
  await original.begin();
  const copy = original.clone();
  copy.parent = "b".repeat(32);
  copy.put("copy");
  const first = await copy.begin();
  original.put("original", "", HOUR_MS);
  await original.ship();
  for (const key of ["a", "b"]) {
    copy.put(key, "", 100 * HOUR_MS);
    await copy.ship();
    await copy.snapshot();
  }
  const expired = await expiredBefore(store, copy, copy.wall);
  expect(expired).toEqual([first, expect.stringContaining(`${copy.timeline}/log/`)]);
});

test.each([-365, 365])("a snapshot that is dated %d days off neither stops retention nor hastens it", async (days) => {
  const store = new MemoryStore();
  const cluster = new ArchiveWriter(store);
  await cluster.begin();
  for (let day = 1; day <= 20; day++) {
    const offMs = day === 6 ? days * 24 * HOUR_MS : 0;
    cluster.put("day", String(day), 24 * HOUR_MS);
    cluster.setClock(cluster.wall + offMs);
    await cluster.ship();
    await cluster.snapshot();
    cluster.setClock(cluster.wall - offMs);
    for (const name of await expiredBefore(store, cluster, cluster.wall - 7 * 24 * HOUR_MS)) await store.delete(name);
    const count = (await catalogOf(store)).timelines[0].snapshots.length;
    // The outlier itself is of no known age.
    if (day !== 12 && day !== 13) expect(count, `on day ${day}`).toBe(Math.min(day + 1, 8));
  }
});

test.each([-365, 365])("a snapshot that is dated %d days off does not move the point of a prune", async (days) => {
  const store = new MemoryStore();
  const cluster = new ArchiveWriter(store);
  const snapshots = [await cluster.begin()];
  for (let day = 1; day <= 6; day++) {
    const offMs = day === (days < 0 ? 5 : 1) ? days * 24 * HOUR_MS : 0;
    cluster.idle(24 * HOUR_MS);
    cluster.setClock(cluster.wall + offMs);
    await cluster.ship();
    snapshots.push(await cluster.snapshot());
    cluster.setClock(cluster.wall - offMs);
  }
  const catalog = await catalogOf(store);
  const { at } = atTime(START + 60 * HOUR_MS);
  expect(prunePlan(catalog, latestTimeline(catalog), at, cluster.wall).kept.name).toBe(snapshots[3]);
});

test("pruning deletes an abandoned timeline whole, as it never saw the erasure, and names a fork that stays", async () => {
  const store = new MemoryStore();
  const original = new ArchiveWriter(store);
  await original.begin();
  const copy = original.clone();
  for (let count = 0; count < 9; count++) original.put("secret");
  await original.ship();
  await original.snapshot();
  const { stateIndex } = copy.put("erased", "", HOUR_MS);
  await copy.begin();
  const plan = async () => {
    const catalog = await catalogOf(store);
    const own = timelineNamed(catalog, copy.timeline);
    return { catalog, own, ...prunePlan(catalog, own, atIndex(stateIndex).at) };
  };
  const { catalog, own, spared } = await plan();
  expect(spared.map(({ name }) => name)).toEqual([original.timeline]);
  await abandonRivals(store, own, rivalsOf(catalog, own));
  for (const name of await namesIn(store, (await plan()).deletions)) await store.delete(name);
  expect(await store.listDirectories("")).toEqual([copy.timeline]);
});

test("pruning leaves no state from before the point, in the parents' timelines too, and the latest stays", async () => {
  await forSeeds(20, async (random) => {
    const store = new MemoryStore();
    await live(new ArchiveWriter(store, "b", START - HOUR_MS), random, 4);
    const cluster = new ArchiveWriter(store);
    cluster.parent = "b".repeat(32);
    cluster.write({ kind: "settings-advance-index", to: 1000 });
    await live(cluster, random, 10);
    await cluster.snapshot();
    const point = random.pick(cluster.states.slice(2));
    const { at } = random.pick([atIndex(point.stateIndex), atTime(point.time)]);
    const catalog = await catalogOf(store);
    const last = latestTimeline(catalog);
    for (const name of await namesIn(store, prunePlan(catalog, last, at).deletions)) await store.delete(name);
    const left = [...store.objects.keys()]
      .map(parseObjectName)
      .toSorted((a, b) => a.time - b.time || a.index - b.index);
    const young = catalog.timelines.flatMap(({ snapshots }) => snapshots).filter(({ time }) => time >= point.time);
    expect(young).toMatchObject(left.filter(({ kind }) => kind === "snapshot"));
    expect(young[0]).toMatchObject(left[0]);
    expect((await restored(store)).stateHash).toBe(cluster.state.hash);
    expect(() => prunePlan(catalog, last, atTime(cluster.wall + 1).at)).toThrow("nothing would be left");
  });
});

import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { MemoryStore } from "../store/memory-store.ts";
import { readCatalog } from "./catalog.ts";
import { latestTimeline } from "./lineage.ts";
import { expiredObjects, prunePlan } from "./retention.ts";
import { ArchiveWriter, START } from "./testing/archive-writer.ts";
import { atIndex, atTime, restored } from "./testing/restore.ts";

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

test("retention keeps every state since the limit and two verified snapshots, and never leaves a gap", async () => {
  let deleted = 0;
  await forSeeds(30, async (random) => {
    const store = new MemoryStore();
    const stranger = await new ArchiveWriter(store, "b", START - HOUR_MS).begin();
    const cluster = new ArchiveWriter(store);
    const snapshots = await live(cluster, random, 15);
    const verified = snapshots.filter(() => random.chance(0.6));
    const before = random.between(START - 10_000, cluster.wall + 50_000);
    const whole = await readCatalog(store);
    for (const name of expiredObjects(whole, { timeline: cluster.timeline, before, verified: new Set(verified) })) {
      await store.delete(name);
      deleted += 1;
      const { timelines } = await readCatalog(store);
      expect(timelines.filter(({ ranges, gaps }) => ranges.length > 0 && gaps.length > 0)).toEqual([]);
    }
    expect([stranger, ...verified.slice(-2)].filter((name) => !store.objects.has(name))).toEqual([]);
    for (const { name: timeline, ranges } of whole.timelines.slice(1))
      for (const { time, hash } of cluster.states.slice(1)) {
        if (time < before || time < ranges[0].from.time || time > ranges[0].to.time) continue;
        expect((await restored(store, { timeline, ...atTime(time) })).stateHash).toBe(hash);
      }
    // Nothing more than that stays.
    const left = (await readCatalog(store)).timelines.slice(1).flatMap((timeline) => timeline.snapshots);
    const stillVerified = left.slice(1).filter(({ name }) => verified.includes(name));
    expect(stillVerified.length < 2 || left[1].time > before).toBe(true);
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
  const verified = new Set<string>();
  for (const key of ["a", "b"]) {
    copy.put(key, "", 100 * HOUR_MS);
    verified.add(await copy.snapshot());
  }
  const options = { timeline: copy.timeline, before: Infinity, verified };
  expect(expiredObjects(await readCatalog(store), options)).toEqual([first]);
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
    const catalog = await readCatalog(store);
    const last = latestTimeline(catalog);
    for (const { name } of prunePlan(catalog, last, at).objects) await store.delete(name);
    const left = (await readCatalog(store)).timelines.flatMap(({ objects }) => objects);
    const young = catalog.timelines.flatMap(({ snapshots }) => snapshots).filter(({ time }) => time >= point.time);
    expect(left.filter(({ kind }) => kind === "snapshot")).toEqual(young);
    expect(left[0]).toEqual(young[0]);
    expect((await restored(store)).stateHash).toBe(cluster.state.hash);
    expect(() => prunePlan(catalog, last, atTime(cluster.wall + 1).at)).toThrow("nothing would be left");
  });
});

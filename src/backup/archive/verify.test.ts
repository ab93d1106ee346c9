import { expect, test } from "bun:test";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { expiredObjects } from "./retention.ts";
import { ArchiveWriter } from "./testing/archive-writer.ts";
import { catalogOf, namesIn, readerOf } from "./testing/restore.ts";
import { verifyTimeline } from "./verify.ts";

/** Two timelines with three snapshots each. */
async function written() {
  const store = new MemoryStore();
  const cluster = new ArchiveWriter(store);
  const segments: string[] = [];
  for (const timeline of ["old", "new"]) {
    cluster.put(timeline);
    await cluster.begin();
    for (const key of ["a", "b"]) {
      cluster.put(key, timeline);
      segments.push(await cluster.ship());
      await cluster.snapshot();
    }
  }
  return { store, cluster, segments, catalog: await catalogOf(store) };
}

async function kindsOf(store, catalog) {
  const all = await Promise.all(
    catalog.timelines.map(async (timeline) => verifyTimeline(readerOf(store), catalog, timeline)),
  );
  return all.flat().map(({ kind }) => kind);
}

test("what the leader expires after the listing is no damage, but a damaged object that stays is", async () => {
  const { store, cluster, segments, catalog } = await written();
  const options = { timeline: cluster.timeline, now: cluster.wall, keepMs: 0 };
  const expired = await namesIn(store, await expiredObjects(readerOf(store), catalog, options));
  expect(expired).toHaveLength(7);
  for (const name of expired) {
    await store.delete(name);
    expect(await kindsOf(store, catalog)).toEqual([]);
  }
  await store.put(segments.at(-1), new Uint8Array(1));
  expect(await kindsOf(store, catalog)).toEqual(["damaged"]);
});

test("a segment that the listing has missed is no gap", async () => {
  const { store, segments } = await written();
  const bytes = store.objects.get(segments.at(-1));
  await store.delete(segments.at(-1));
  const catalog = await catalogOf(store);
  expect(await kindsOf(store, catalog)).toEqual(["gap"]);
  await store.put(segments.at(-1), bytes);
  expect(await kindsOf(store, catalog)).toEqual([]);
});

test("a store that is emptied after the listing is not valid", async () => {
  const { store, catalog } = await written();
  store.objects.clear();
  expect(await kindsOf(store, catalog)).toContain("damaged");
});

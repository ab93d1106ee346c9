import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { MemoryStore } from "../store/memory-store.ts";
import { readCatalog } from "./catalog.ts";
import { ArchiveWriter, START } from "./testing/archive-writer.ts";
import { atIndex, atTime, refusal, restored } from "./testing/restore.ts";

const HOUR_MS = 3_600_000;

async function written(store, digit, hours, parent) {
  const cluster = new ArchiveWriter(store, digit, START + hours * HOUR_MS);
  cluster.parent = parent?.repeat(32);
  await cluster.begin();
  cluster.put(digit);
  await cluster.ship();
  return cluster;
}

test("foreign objects are no archive", async () => {
  const store = new MemoryStore();
  for (const name of ["notes.txt", "other/log/1.seg"]) await store.put(name, new Uint8Array(1));
  expect(await refusal(store)).toMatchObject({ kind: "empty", message: expect.stringContaining("such as notes.txt") });
  const cluster = await written(store, "a", 0);
  expect((await readCatalog(store)).foreign).toEqual(["notes.txt", "other/log/1.seg"]);
  expect((await restored(store)).stateHash).toBe(cluster.state.hash);
});

test("the latest is the last of a line of restored clusters, and a time leads back to its parents", async () => {
  const store = new MemoryStore();
  const first = await written(store, "c", 0);
  await written(store, "b", 1, "c");
  const last = await written(store, "a", 2, "b");
  expect((await restored(store)).timeline).toBe(last.timeline);
  expect((await restored(store, atTime(first.wall))).stateHash).toBe(first.state.hash);
  expect((await refusal(store, atIndex(3))).message).toStartWith("Several timelines include index 3");
});

test("an empty new cluster does not hide the old one, until it has restored it", async () => {
  const store = new MemoryStore();
  const old = await written(store, "a", 0);
  const empty = await written(store, "b", 1);
  expect((await refusal(store)).message).toEndWith(`--timeline: ${old.timeline}, ${empty.timeline}`);
  for (const timeline of [old.timeline, `${old.timeline}/`, old.timeline.slice(-8), "a".repeat(32)])
    expect((await restored(store, { timeline })).timeline).toBe(old.timeline);
  expect((await refusal(store, { timeline: "0" })).kind).toBe("ambiguous");
  for (const timeline of ["", "beef"]) expect((await refusal(store, { timeline })).kind).toBe("no-such-point");
  empty.parent = "a".repeat(32);
  empty.put("restored");
  await empty.ship();
  expect((await restored(store)).timeline).toBe(empty.timeline);
});

test("two clusters that were restored from one are unrelated", async () => {
  const store = new MemoryStore();
  await written(store, "a", 0);
  await written(store, "b", 1, "a");
  await written(store, "c", 2, "a");
  expect((await refusal(store)).kind).toBe("ambiguous");
});

test("a restored copy does not hide a cluster that still writes", async () => {
  const store = new MemoryStore();
  const original = await written(store, "a", 0);
  await written(store, "b", 1, "a");
  original.put("later", "", 2 * HOUR_MS);
  await original.ship();
  expect((await refusal(store)).message).toStartWith("Several timelines were written at the same time");
});

test("a clock that was set back does not make an old timeline the latest", async () => {
  const store = new MemoryStore();
  const cluster = await written(store, "a", 0);
  cluster.setClock(START - HOUR_MS);
  await cluster.begin();
  expect((await refusal(store)).kind).toBe("ambiguous");
});

test("a timeline without a snapshot is an error only while it is the newest", async () => {
  const store = new MemoryStore();
  const old = await written(store, "a", 0);
  const lost = await written(store, "b", 1, "a");
  for (const { name } of await store.list(`${lost.timeline}/snapshots/`)) await store.delete(name);
  expect(await refusal(store)).toMatchObject({ kind: "gap", lastGood: { timeline: old.timeline, time: old.wall } });
  const next = await written(store, "c", 2, "a");
  expect((await restored(store)).timeline).toBe(next.timeline);
});

test("two copies that write to one timeline show as a fork, and only what they share is offered", async () => {
  await forSeeds(40, async (random) => {
    const store = new MemoryStore();
    const cluster = await written(store, "a", 0);
    const shipped = cluster.state;
    for (let count = random.between(0, 3); count > 0; count--) cluster.put("shared");
    const shared = cluster.state;
    for (const [at, copy] of [cluster, cluster.clone()].entries())
      for (let segments = random.between(1, 4); segments > 0; segments--) {
        for (let count = random.between(1, 4); count > 0; count--) copy.put("own", String(at));
        await copy.ship();
        if (random.chance(0.3)) await copy.snapshot();
      }
    const { kind, lastGood } = await refusal(store);
    expect([kind, lastGood.stateIndex]).toEqual(["fork", shipped.stateIndex]);
    expect((await restored(store, atIndex(shipped.stateIndex))).stateHash).toBe(shipped.hash);
    await refusal(store, atIndex(shared.stateIndex + 1));
  });
});

import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { foreignObjects } from "./catalog.ts";
import { objectName, parseObjectName, parseTimelineName, timelineName } from "./layout.ts";
import { archiveErrorOf } from "./read-object.ts";
import { replayFrom } from "./replay.ts";
import { abandonRivals, rivalsOf } from "./resolve.ts";
import { ArchiveWriter, START } from "./testing/archive-writer.ts";
import { atIndex, atTime, catalogOf, readerOf, refusal, restored } from "./testing/restore.ts";

const HOUR_MS = 3_600_000;

async function written(store, digit, hours, parent) {
  const cluster = new ArchiveWriter(store, digit, START + hours * HOUR_MS);
  cluster.parent = parent?.repeat(32);
  // As a restore does.
  if (parent !== undefined) cluster.write({ kind: "settings-advance-index", to: hours * 1000 }, 0);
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
  expect(await foreignObjects({ store })).toEqual({ count: 2, first: "notes.txt" });
  expect((await restored(store)).stateHash).toBe(cluster.state.hash);
});

test("the latest is the last of a line of restored clusters, and a time leads back to its parents", async () => {
  const store = new MemoryStore();
  const first = await written(store, "c", 0);
  await written(store, "b", 1, "c");
  const last = await written(store, "a", 2, "b");
  expect((await restored(store)).timeline).toBe(last.timeline);
  expect((await restored(store, atTime(first.wall))).stateHash).toBe(first.state.hash);
  expect((await restored(store, atIndex(3))).stateHash).toBe(first.state.hash);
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
  empty.write({ kind: "settings-advance-index", to: 1000 });
  await empty.ship();
  expect((await restored(store)).timeline).toBe(empty.timeline);
  expect((await refusal(store, atIndex(3))).message).toStartWith("Several timelines include index 3");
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
  expect((await refusal(store)).message).toStartWith("The backup has a fork");
});

test("a clock that was set back does not make an old timeline the latest", async () => {
  const store = new MemoryStore();
  const cluster = await written(store, "a", 0);
  cluster.setClock(START - HOUR_MS);
  await cluster.begin();
  expect((await restored(store)).timeline).toBe(cluster.timeline);
});

test("a disk that was rolled back is a fork, however far it goes on, until an operator resolves it", async () => {
  const store = new MemoryStore();
  const original = await written(store, "a", 0);
  const copy = original.clone();
  for (const value of ["1", "2", "3"]) original.put("k", value);
  await original.ship();
  copy.elect(HOUR_MS);
  await copy.begin();
  for (let count = 0; count < 4; count++) {
    expect((await refusal(store)).message).toStartWith("The backup has a fork");
    copy.put("k", "old");
    await copy.ship();
  }
  for (const chosen of [original, copy, original]) {
    const catalog = await catalogOf(store);
    const timeline = catalog.timelines.find(({ name }) => name === chosen.timeline);
    await abandonRivals(store, timeline, rivalsOf(catalog, timeline));
    expect((await restored(store)).stateHash).toBe(chosen.state.hash);
  }
  copy.put("k", "still running");
  await copy.ship();
  expect((await refusal(store)).kind).toBe("ambiguous");
});

test.each([false, true])("no copy of an object under another name rolls a restore back (0.5.0: %p)", async (isOld) => {
  await forSeeds(60, async (random) => {
    const store = new MemoryStore();
    const cluster = Object.assign(new ArchiveWriter(store), { isOfRelease5: isOld });
    await cluster.begin();
    for (const value of ["old", "new"]) {
      await cluster.snapshot();
      cluster.put("v", value);
      await cluster.ship();
    }
    const [name, bytes] = random.pick([...store.objects]);
    const [object, later] = [parseObjectName(name), cluster.wall + HOUR_MS];
    const moved = { ...parseTimelineName(object.timeline), startedAt: later };
    const changes = [
      { timeline: timelineName(moved) },
      { timeline: timelineName({ ...moved, epoch: 9 }) },
      { timeline: timelineName({ ...moved, clusterId: "b".repeat(32) }), parent: "a".repeat(32) },
      { time: later },
      { index: 500, stateIndex: 500 },
    ];
    const copy = objectName({ ...object, ...random.pick(changes), ...random.pick(changes) });
    store.objects.set(copy, bytes);
    const result = await restored(store).catch(archiveErrorOf);
    if (result instanceof Error) expect(result.message).toContain(isOld ? copy.split("/")[0] : copy);
    else expect(result.stateHash).toBe(cluster.state.hash);
    if (isOld || object.kind !== "snapshot") return;
    expect(result.warnings.join() + (await catalogOf(store)).ignored.join()).toContain(copy);
  });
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
    const catalog = await catalogOf(store);
    const { kind, lastGood } = await replayFrom(readerOf(store), catalog, {}).catch(archiveErrorOf);
    // A restore of the latest lists from the last snapshot but one. A leader's check ends the timeline before that.
    if (catalog.timelines[0].snapshots.length <= 2) expect((await refusal(store)).kind).toBe("fork");
    expect([kind, lastGood.stateIndex]).toEqual(["fork", shipped.stateIndex]);
    expect((await restored(store, atIndex(shipped.stateIndex))).stateHash).toBe(shipped.hash);
    await refusal(store, atIndex(shared.stateIndex + 1));
  });
});

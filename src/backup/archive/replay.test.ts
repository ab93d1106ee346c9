import { describe, expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { inspectBackup } from "../../app/index.ts";
import { utf8 } from "../../base/index.ts";
import { encodeCommand } from "../../fsm/index.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { StoreError } from "../store/object-store.ts";
import { putIndexMark } from "./index-marks.ts";
import { indexMarkName } from "./layout.ts";
import { ArchiveWriter, START } from "./testing/archive-writer.ts";
import { atIndex, atTime, catalogOf, readerOf, refusal, restored } from "./testing/restore.ts";
import { verifyTimeline } from "./verify.ts";

const HOUR_MS = 3_600_000;

async function begun() {
  const store = new MemoryStore();
  const cluster = new ArchiveWriter(store);
  await cluster.begin();
  return { store, cluster };
}

test("every index and time restores the state that the cluster had, across elections, overlaps and lifts", async () => {
  await forSeeds(6, async (random) => {
    const { store, cluster } = await begun();
    for (let step = 0; step < 30; step++) {
      cluster.put(`k/${random.between(0, 5)}`, String(step), random.pick([0, 1, 700, 60_000]));
      if (random.chance(0.1)) cluster.elect(random.between(1, HOUR_MS));
      if (random.chance(0.1)) cluster.write({ kind: "settings-advance-index", to: cluster.fsm.stateIndex + 1000 });
      if (random.chance(0.4)) await cluster.ship(Math.max(1, cluster.shipped + 1 - random.pick([0, 0, 1, 6])));
      if (random.chance(0.15)) await cluster.snapshot();
    }
    cluster.put("last");
    await cluster.ship();
    const states = cluster.states.slice(1);
    for (const { stateIndex, time } of states.slice(1)) {
      for (const index of [stateIndex - 1, stateIndex]) {
        const { stateHash } = await restored(store, atIndex(index));
        expect(stateHash).toBe(states.findLast((state) => state.stateIndex <= index).hash);
      }
      for (const timeMs of [Math.max(START, time - 1), time]) {
        const found = await restored(store, atTime(timeMs));
        const { hash, ...point } = states.findLast((state) => state.time <= timeMs);
        expect(found).toMatchObject({ ...point, stateHash: hash });
      }
    }
    const catalog = await catalogOf(store);
    expect(await verifyTimeline(readerOf(store), catalog, catalog.timelines[0])).toEqual([]);
  });
});

test("the backup has the state of the point, and the newest index of the whole archive", async () => {
  const { store, cluster } = await begun();
  const wanted = cluster.put("a");
  await cluster.ship();
  const lifted = cluster.write({ kind: "settings-advance-index", to: 2 ** 31 });
  await cluster.begin();
  const summary = async () => inspectBackup((await restored(store, atIndex(wanted.stateIndex))).backup());
  expect(await summary()).toMatchObject({
    clusterId: "a".repeat(32),
    stateIndex: lifted.stateIndex,
    stateHash: wanted.hash,
    takenAt: new Date(wanted.time).toISOString(),
    keys: 1,
  });
  // As release 0.5.0 writes it.
  await store.put(indexMarkName(2 ** 32), new Uint8Array());
  expect((await summary()).stateIndex).toBe(2 ** 32);
  await putIndexMark(store, 2 ** 46);
  expect((await summary()).stateIndex).toBe(2 ** 46);
});

test("an index counts only if the key authenticates its object, and any other is named", async () => {
  const { store, cluster } = await begun();
  const { stateIndex } = cluster.put("a");
  const segment = await cluster.ship();
  await putIndexMark(store, 99);
  const forged = [indexMarkName(9_007_199_254_740_000), indexMarkName(8e15)];
  await store.put(forged[0], new Uint8Array());
  await store.put(forged[1], store.objects.get(indexMarkName(99)));
  const high = segment.replace(`-${stateIndex}-`, "-7000000000000000-").replace(/log\/\d+/, "log/0000000000000900");
  await store.put(high, new Uint8Array());
  expect((await refusal(store)).message).toContain(high);
  const { newestIndex, warnings } = await restored(store, atIndex(stateIndex));
  expect(newestIndex).toBe(99);
  for (const name of forged) expect(warnings.join()).toContain(name);
});

test("an index that a restore skipped is no point, but the one just below it is the state before", async () => {
  const { store, cluster } = await begun();
  const before = cluster.put("a");
  const lifted = cluster.write({ kind: "settings-advance-index", to: 1000 });
  await cluster.ship();
  expect((await refusal(store, atIndex(162))).message).toContain(`from ${before.stateIndex} to ${lifted.stateIndex}`);
  expect((await restored(store, atIndex(lifted.stateIndex - 1))).stateHash).toBe(before.hash);
});

test("a restore names the erasures after its point, also those of later timelines and clusters", async () => {
  const { store, cluster } = await begun();
  const erase = (by, key) => by.write({ kind: "history-purge", key: utf8(key), isPrefix: false });
  erase(cluster, "before");
  const point = cluster.put("a");
  erase(cluster, "after");
  await cluster.ship();
  erase(cluster, "unshipped");
  await cluster.begin();
  const child = new ArchiveWriter(store, "b", cluster.wall + HOUR_MS);
  child.parent = "a".repeat(32);
  child.write({ kind: "settings-advance-index", to: 2 ** 30 });
  erase(child, "child");
  const snapshot = await child.begin();
  const names = ({ erasedSince }) => erasedSince.map(({ key }) => Buffer.from(key).toString());
  expect(names(await restored(store, atIndex(point.stateIndex)))).toEqual(["after", "unshipped", "child"]);
  expect(names(await restored(store))).toEqual([]);
  store.objects.set(snapshot, new Uint8Array(3));
  expect((await restored(store, atIndex(point.stateIndex))).warnings).toEqual([
    expect.stringContaining("Keys may have been erased after this point"),
  ]);
});

describe("a time", () => {
  test("after the end is the end, but an index after it, or a time before the start, is an error", async () => {
    const { store, cluster } = await begun();
    const last = cluster.put("a");
    await cluster.ship();
    expect(await restored(store, atTime(last.time + HOUR_MS))).toMatchObject({ time: last.time, stateHash: last.hash });
    expect((await refusal(store, atIndex(last.stateIndex + 1))).lastGood.stateIndex).toBe(last.stateIndex);
    expect((await refusal(store, atTime(START - 1))).message).toEndWith("index 2 (2026-05-01T10:00:00.000Z)");
  });

  test("between two timelines is an error", async () => {
    const { store, cluster } = await begun();
    const lost = cluster.put("lost");
    cluster.put("b");
    await cluster.begin();
    expect(await refusal(store, atTime(lost.time))).toMatchObject({ kind: "no-such-point", lastGood: { time: START } });
  });

  test.each(["idle", "writing", "shipping"])("that occurred twice is an error, with a cluster %s", async (what) => {
    const { store, cluster } = await begun();
    const early = cluster.put("early");
    await cluster.ship();
    cluster.idle(HOUR_MS);
    if (what !== "idle") cluster.put("a");
    if (what === "shipping") await cluster.ship();
    cluster.setClock(START + 60_000);
    await cluster.ship();
    cluster.put("late", "", 2 * HOUR_MS);
    cluster.put("last");
    await cluster.ship();
    expect((await refusal(store, atTime(START + HOUR_MS / 4))).message).toContain("occurred twice");
    expect((await restored(store, atTime(early.time))).stateIndex).toBe(early.stateIndex);
  });

  test("is found although the clock was far off for a moment, whether the servers ran or not", async () => {
    await forSeeds(12, async (random) => {
      const { store, cluster } = await begun();
      const states = [];
      const wrongAt = random.between(0, 6);
      for (let day = 0; day < 6; day++) {
        if (random.chance(0.5)) cluster.elect(24 * HOUR_MS);
        else cluster.idle(24 * HOUR_MS);
        states.push(cluster.put("day", String(day)));
        await cluster.ship();
        if (random.chance(0.5)) await cluster.snapshot();
        if (day !== wrongAt) continue;
        const offMs = random.pick([-1, 1]) * 365 * 24 * HOUR_MS;
        cluster.setClock(cluster.wall + offMs);
        if (random.chance(0.7)) await cluster.ship().then(async () => cluster.snapshot());
        cluster.idle(10_000);
        cluster.setClock(cluster.wall - offMs);
        states.push(cluster.state);
        await cluster.ship();
      }
      for (const { time } of states) {
        const timeMs = time + HOUR_MS;
        expect((await restored(store, atTime(timeMs))).stateHash).toBe(
          states.findLast((one) => one.time <= timeMs).hash,
        );
      }
    });
  });

  test("among changes without a time is an error", async () => {
    const { store, cluster } = await begun();
    cluster.elect(HOUR_MS, { setsClock: false });
    const before = cluster.state;
    const undated = cluster.put("a");
    cluster.elect(HOUR_MS);
    const dated = cluster.put("b");
    cluster.put("c");
    await cluster.ship();
    const error = await refusal(store, atTime(undated.time));
    expect(error).toMatchObject({ kind: "ambiguous", lastGood: { stateIndex: before.stateIndex } });
    expect((await restored(store, atTime(dated.time))).stateHash).toBe(dated.hash);
  });
});

test.each([
  ["another result", "the replayed state differs", encodeCommand({ kind: "kv-delete", key: utf8("a") })],
  ["an unknown command", "A newer release", Uint8Array.of(0xff, 0xff)],
])("an entry with %s stops the replay", async (_, why, data) => {
  const { store, cluster } = await begun();
  const good = cluster.put("a");
  await cluster.ship();
  cluster.append("command", data, encodeCommand({ kind: "kv-delete", key: utf8("b") }));
  await cluster.ship();
  const error = await refusal(store);
  expect([error.message, error.lastGood.stateIndex]).toEqual([expect.stringContaining(why), good.stateIndex]);
});

test("a store that fails is not taken for a damaged archive", async () => {
  const { store } = await begun();
  const failure = new StoreError("get", "timeout", "silent");
  store.get = () => ({ [Symbol.asyncIterator]: () => ({ next: async () => Promise.reject(failure) }) });
  expect(await restored(store).catch((cause) => cause)).toBe(failure);
});

test("a replay reads a few segments at a time, and only those after the newest snapshot", async () => {
  const { store, cluster } = await begun();
  for (let count = 0; count < 60; count++) {
    cluster.put("a", String(count));
    await cluster.ship();
    if (count === 9) await cluster.snapshot();
  }
  const get = store.get.bind(store);
  const reads = { all: 0, open: 0, most: 0 };
  store.get = async function* counted(name) {
    reads.all += 1;
    reads.most = Math.max(reads.most, ++reads.open);
    try {
      await new Promise(setImmediate);
      yield* get(name);
    } finally {
      reads.open -= 1;
    }
  };
  await restored(store);
  // The catalog reads the beginning of the snapshot, and the last segment.
  expect(reads).toEqual({ all: 53, open: 0, most: 8 });
});

import { beforeAll, expect, test } from "bun:test";
import { EncryptingStore } from "../encryption/encrypting-store.ts";
import { generateKey } from "../encryption/generate-key.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { ArchiveError } from "./archive-error.ts";
import { archiveErrorOf } from "./read-object.ts";
import { ArchiveWriter } from "./testing/archive-writer.ts";
import { atIndex, catalogOf, readerOf, refusal, restored } from "./testing/restore.ts";
import { verifyTimeline } from "./verify.ts";

const KEYS: Record<string, string[]> = { plain: [] };
beforeAll(async () => {
  KEYS["encrypted"] = [await generateKey()];
});

function storeOn(disk, keys) {
  return new EncryptingStore(disk, { isEncrypted: keys.length > 0, keys, keyFile: "" });
}

/** Its objects, in order: snapshot, segment, segment, snapshot, segment, segment, segment. */
async function written(form) {
  const disk = new MemoryStore();
  const store = storeOn(disk, KEYS[form]);
  const cluster = new ArchiveWriter(store);
  await cluster.begin();
  const ends = [cluster.state];
  for (let count = 0; count < 5; count++) {
    ends.push(cluster.put("a", String(count)));
    await cluster.ship();
    if (count !== 1) continue;
    ends.push(cluster.state);
    await cluster.snapshot();
  }
  return { disk, store, cluster, ends, objects: [...disk.objects] };
}

async function problemsOf(store) {
  const catalog = await catalogOf(store);
  const ignored = catalog.ignored.map((problem) => new ArchiveError("damaged", problem));
  return [...ignored, ...(await verifyTimeline(readerOf(store), catalog, catalog.timelines[0]))];
}

test.each(["plain", "encrypted"])(
  "damage to any %s object is found by verify, and a restore gives the right state or names the last good point",
  async (form) => {
    const { disk, store, cluster, ends, objects } = await written(form);
    expect(await problemsOf(store)).toEqual([]);
    for (const [at, [name, bytes]] of objects.entries()) {
      const places = [0, bytes.length >> 2, bytes.length >> 1, bytes.length - 1];
      const damages = [
        ...places.map((place) => bytes.subarray(0, place)),
        ...places.map((place) => Uint8Array.from(bytes).with(place, bytes[place] ^ 1)),
        Buffer.concat([bytes, Uint8Array.of(0)]),
        ...objects.filter(([other]) => other !== name).map(([, other]) => other),
      ];
      for (const damaged of damages) {
        disk.objects.set(name, damaged);
        expect(await problemsOf(store)).toMatchObject([{ kind: "damaged" }]);
        // The newer snapshot replaces all before it, and they replace it.
        if (at <= 3) {
          const { stateHash, warnings } = await restored(store);
          expect([stateHash, warnings.length]).toEqual([cluster.state.hash, at === 3 ? 1 : 0]);
          continue;
        }
        const { message, lastGood } = await refusal(store);
        expect([message, lastGood.stateIndex]).toEqual([
          expect.stringContaining(name.replace(/\.age$/, "")),
          ends[at - 1].stateIndex,
        ]);
        const again = await restored(store, { timeline: lastGood.timeline, ...atIndex(lastGood.stateIndex) });
        expect(again.stateHash).toBe(ends[at - 1].hash);
      }
      disk.objects.set(name, bytes);
    }
  },
);

test("a deleted object is a gap, unless the restore does not need it or it is the last", async () => {
  const { disk, store, cluster, ends, objects } = await written("plain");
  const outcomes = [];
  for (const [name, bytes] of objects) {
    disk.objects.delete(name);
    const result = await restored(store).catch(archiveErrorOf);
    const found = (await problemsOf(store)).map(({ kind }) => kind);
    outcomes.push([result instanceof ArchiveError ? result.lastGood.stateIndex : result.stateHash, ...found]);
    disk.objects.set(name, bytes);
  }
  const { hash } = cluster.state;
  expect(outcomes).toEqual([
    // As after retention.
    [hash],
    [hash, "gap"],
    [hash, "gap"],
    [hash],
    [ends[3].stateIndex, "gap"],
    [ends[4].stateIndex, "gap"],
    // As if it had never been shipped: nothing in the store can tell.
    [ends[5].hash],
  ]);
});

test("a wrong key, no key, or a key for a plain archive restores nothing", async () => {
  for (const [form, keys, why] of [
    ["encrypted", [await generateKey()], "key"],
    ["encrypted", [], "it is encrypted"],
    ["plain", KEYS["encrypted"], "it is not encrypted"],
  ]) {
    const { disk } = await written(form);
    expect(await refusal(storeOn(disk, keys))).toMatchObject({
      message: expect.stringContaining(why),
      lastGood: undefined,
    });
  }
});

test("if the only snapshot of a timeline is damaged, the last good point is the end of the one before", async () => {
  const { disk, store, cluster, ends } = await written("plain");
  const { timeline } = cluster;
  cluster.put("b");
  disk.objects.set(await cluster.begin(), new Uint8Array(9));
  expect((await refusal(store)).lastGood).toMatchObject({ timeline, stateIndex: ends.at(-1).stateIndex });
});

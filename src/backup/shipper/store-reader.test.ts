import { expect, test } from "bun:test";
import { ArchiveWriter } from "../archive/testing/archive-writer.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { inspect } from "./inspect.ts";
import { StoreReader } from "./store-reader.ts";

const HOUR_MS = 3_600_000;

async function ship(writer, value = "") {
  writer.put("k", value);
  return writer.ship();
}

/** A long log that a server has checked once. */
async function checkedLog() {
  const store = new MemoryStore();
  const writer = new ArchiveWriter(store);
  const snapshot = await writer.begin();
  const segments = [];
  while (segments.length < 110) segments.push(await ship(writer));
  const list = store.list.bind(store);
  let [now, listedCount] = [0, 0];
  store.list = async (prefix, options) => {
    const page = await list(prefix, options);
    // This store finds its directories by a listing of everything.
    if (prefix !== "") listedCount += page.length;
    return page;
  };
  const reader = new StoreReader({
    inspector: async (request) => inspect(store, structuredClone(request)),
    clock: { now: () => now },
    policy: { checkEveryMs: HOUR_MS, rereadEveryMs: 12 * HOUR_MS },
  });
  const check = async (afterMs = 60_000) => {
    [now, listedCount] = [now + afterMs, 0];
    return { ...(await reader.inspect({ depth: "latest" })), listedCount };
  };
  await check();
  return { store, objects: store.objects, writer, snapshot, segments, check };
}

test("a check lists what is new in a long log, and no more", async () => {
  const { writer, check } = await checkedLog();
  expect((await check()).listedCount).toBe(2);
  await ship(writer);
  expect((await check()).listedCount).toBe(4);
  await writer.snapshot();
  await check();
  expect((await check()).listedCount).toBe(3);
});

const CHANGES = {
  "a new segment": async ({ writer }) => ship(writer),
  "a new snapshot": async ({ writer }) => writer.snapshot(),
  "a new timeline": async ({ writer }) => writer.begin(),
  "a damaged snapshot": ({ objects, snapshot }) => objects.set(snapshot, new Uint8Array(9)),
  "a deleted end": ({ objects, segments }) => objects.delete(segments.at(-1)),
  "a damaged end": ({ objects, segments }) => objects.set(segments.at(-1), new Uint8Array(9)),
  "a missing new segment": async ({ objects, writer }) => objects.delete(await ship(writer)),
  "a damaged new segment": async ({ objects, writer }) => objects.set(await ship(writer), new Uint8Array(9)),
  "a fork": async ({ writer }) => ship(writer.clone(), "other"),
};

const verdictOf = ({ catalog, latest, failure }) => ({
  timelines: catalog.timelines.map(({ extendedFrom: _from, ...timeline }) => timeline),
  latest,
  failure,
});

test.each(Object.keys(CHANGES))("after %s, a check finds what a full listing does", async (change) => {
  const log = await checkedLog();
  await CHANGES[change](log);
  for (let round = 0; round < 2; round++) {
    await ship(log.writer);
    const found = await log.check();
    expect(verdictOf(found)).toEqual(
      verdictOf(await inspect(log.store, { depth: "latest", readings: found.readings })),
    );
  }
});

test("the loss of an old segment is found within an hour, and stays a failure", async () => {
  const { objects, segments, check } = await checkedLog();
  objects.delete(segments[5]);
  await check(HOUR_MS / 2);
  expect([(await check(HOUR_MS / 2)).failure?.kind, (await check()).failure?.kind]).toEqual(["gap", "gap"]);
});

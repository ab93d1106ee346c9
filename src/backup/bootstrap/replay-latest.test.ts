import { expect, test } from "bun:test";
import { EMPTY_BYTES } from "../../base/index.ts";
import { indexMarkName } from "../archive/layout.ts";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { findWriters, replayLatest } from "./replay-latest.ts";

async function storeWith(names: readonly string[]) {
  const store = new MemoryStore();
  for (const name of names) await store.put(name, EMPTY_BYTES);
  return store;
}

test("a store with nothing but the objects of probes is empty", async () => {
  expect(await findWriters(await storeWith([]))).toBeUndefined();
  expect(await findWriters(await storeWith([`probe-${crypto.randomUUID()}`]))).toBeUndefined();
});

test.each([
  ["prod/a-timeline/snapshots/one", "other objects, such as prod/"],
  [indexMarkName(7), "had backups"],
])("a store with %s is not empty", async (name, message) => {
  expect(await findWriters(await storeWith([name]))).toEqual([]);
  expect(await replayLatest(await storeWith([name])).catch(String)).toContain(message);
});

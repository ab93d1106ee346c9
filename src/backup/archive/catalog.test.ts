import { expect, test } from "bun:test";
import { MemoryStore } from "../store/testing/memory-store.ts";
import { objectName, parseObjectName } from "./layout.ts";
import { ArchiveWriter } from "./testing/archive-writer.ts";
import { catalogOf } from "./testing/restore.ts";

test("a catalog lists a long log in pages, and keeps none of it", async () => {
  const store = new MemoryStore();
  const snapshot = parseObjectName(await new ArchiveWriter(store).begin());
  const count = 25_000;
  for (let index = snapshot.index + 1; index <= snapshot.index + count; index++)
    store.objects.set(objectName({ ...snapshot, kind: "segment", first: index, index }), new Uint8Array());
  const list = store.list.bind(store);
  let pageMax = 0;
  store.list = async (prefix, options) => {
    const page = await list(prefix, options);
    if (prefix.endsWith("/log/")) pageMax = Math.max(pageMax, page.length);
    return page;
  };
  const catalog = await catalogOf(store);
  expect(catalog.timelines).toMatchObject([{ segmentCount: count, gaps: [], end: { index: snapshot.index + count } }]);
  expect(pageMax).toBeLessThan(count / 2);
  expect(JSON.stringify(catalog).length).toBeLessThan(5000);
});

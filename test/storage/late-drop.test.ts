import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { afterAll, expect, test } from "bun:test";
import { openSnapshotStore, storePaths } from "../../src/storage/index.ts";
import { SnapshotDatabase } from "../../src/storage/snapshot-database.ts";
import { closeSnapshots, snapshotDraft } from "../contracts/snapshot-store.ts";
import { requires } from "../requires.ts";
import { mountSmall } from "./small-disk.ts";

const COMPLETE = 2;
const WRITING = 0;

const small = mountSmall(8);
afterAll(() => small?.unmount());

const hasDisk = requires(["a small tmpfs", small !== undefined]);

/** Returns a function that frees the space again. */
function fillDisk() {
  const filler = join(small.path, "filler");
  Bun.spawnSync(["dd", "if=/dev/zero", `of=${filler}`, "bs=4k"], { stderr: "ignore" });
  return () => rmSync(filler);
}

test.if(hasDisk)("snapshots that were given up while the disk was full are deleted with the next one", async () => {
  const dataDir = join(small.path, "data");
  mkdirSync(dataDir);
  const { store } = await openSnapshotStore({ dataDir, reserveBytes: 0 });
  const begin = async () => {
    const writer = store.create();
    expect(await new Promise((resolve) => writer.write(new Uint8Array(100), resolve))).toBeUndefined();
    return writer;
  };
  const take = async (index) => {
    const writer = await begin();
    return (await new Promise((resolve) => writer.complete(snapshotDraft(index), resolve))).value;
  };
  const oldest = store.openStored((await take(1)).id);
  await take(2);
  const newest = await take(3);
  const unfinished = await begin();

  const free = fillDisk();
  oldest.close();
  unfinished.abort();
  // The Worker handles its requests in order.
  expect(await new Promise((resolve) => store.verify(newest.id, resolve))).toBe(true);
  free();
  await take(4);
  await closeSnapshots(store);

  using file = new Database(storePaths({ dataDir }).snapshots);
  const states = file.query("SELECT state FROM snapshots WHERE state IN (?, ?)").values(COMPLETE, WRITING);
  expect(states.flat()).toEqual([COMPLETE, COMPLETE]);
});

test.if(hasDisk)("a transfer that replaces one given up on a full disk is the only one in the file", () => {
  const database = new SnapshotDatabase(join(small.path, "snapshots.db"));
  const begin = (index) => database.begin("receiving", { ...snapshotDraft(index), sizeBytes: 1, sha256: "" });
  const first = begin(1);
  const free = fillDisk();
  expect(() => database.drop(first)).toThrow("full");
  free();
  begin(2);
  expect(database.rows().receiving.map(({ meta }) => meta.index)).toEqual([2]);
  database.close();
});

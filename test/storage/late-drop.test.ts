import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { afterAll, expect, test } from "bun:test";
import { openSnapshotStore, storePaths } from "../../src/storage/index.ts";
import { closeSnapshots, snapshotDraft } from "../contracts/snapshot-store.ts";
import { requires } from "../requires.ts";
import { mountSmall } from "./small-disk.ts";

const COMPLETE = 2;
const WRITING = 0;

const small = mountSmall(8);
afterAll(() => small?.unmount());

test.if(requires(["a small tmpfs", small !== undefined]))(
  "snapshots that were given up while the disk was full are deleted with the next one",
  async () => {
    const dataDir = join(small.path, "data");
    const filler = join(small.path, "filler");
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

    Bun.spawnSync(["dd", "if=/dev/zero", `of=${filler}`, "bs=4k"], { stderr: "ignore" });
    oldest.close();
    unfinished.abort();
    // The Worker handles its requests in order.
    expect(await new Promise((resolve) => store.verify(newest.id, resolve))).toBe(true);
    rmSync(filler);
    await take(4);
    await closeSnapshots(store);

    using file = new Database(storePaths({ dataDir }).snapshots);
    const states = file.query("SELECT state FROM snapshots WHERE state IN (?, ?)").values(COMPLETE, WRITING);
    expect(states.flat()).toEqual([COMPLETE, COMPLETE]);
  },
);

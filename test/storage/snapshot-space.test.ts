import { mkdirSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { createPrng } from "../../src/base/index.ts";
import { openSnapshotStore, storePaths } from "../../src/storage/index.ts";
import type { SqliteSnapshotStore } from "../../src/storage/snapshot-store.ts";
import { closeSnapshots, snapshotDraft } from "../contracts/snapshot-store.ts";
import { requires } from "../requires.ts";
import { mountSmall } from "./small-disk.ts";

const MIB = 1024 * 1024;
const RESERVE_BYTES = 4 * MIB;

const small = mountSmall(24);

test.if(requires(["a small tmpfs", small !== undefined]))(
  "a snapshot that does not fit leaves the log its reserve, and smaller ones go on",
  async () => {
    const path = small?.path ?? "";
    const free = (): number => {
      const { bavail, bsize } = statfsSync(path);
      return bavail * bsize;
    };
    try {
      const dataDir = join(path, "data");
      mkdirSync(dataDir);
      const open = async (): Promise<SqliteSnapshotStore> => {
        const opened = await openSnapshotStore({ dataDir, reserveBytes: RESERVE_BYTES });
        if (opened.kind !== "opened") throw new Error(opened.message);
        return opened.store;
      };
      let store = await open();
      const prng = createPrng(1);
      const take = async (sizeMiB: number, index: number): Promise<string> => {
        const writer = store.create();
        for (let part = 0; part < 4 * sizeMiB; part += 1) {
          const bytes = Uint8Array.from({ length: MIB / 4 }, () => prng.between(0, 256));
          const failure = await new Promise<{ readonly kind: string } | undefined>((resolve) => {
            writer.write(bytes, resolve);
          });
          if (failure === undefined) continue;
          writer.abort();
          return failure.kind;
        }
        return new Promise((resolve) => {
          writer.complete(snapshotDraft(index), (result) => resolve(result.ok ? "taken" : result.error.kind));
        });
      };

      expect(await take(2, 1)).toBe("taken");
      expect(await take(30, 2)).toBe("full");
      expect(free()).toBeGreaterThan(RESERVE_BYTES);
      // New snapshots use the space of the removed large one.
      for (let index = 3; index < 8; index += 1) expect(await take(2, index)).toBe("taken");
      expect(free()).toBeGreaterThan(RESERVE_BYTES);
      // Two fit. A third one takes the place of the oldest.
      for (let index = 8; index < 12; index += 1) expect(await take(4, index)).toBe("taken");
      expect(store.list().map(({ index }) => index)).toEqual([10, 11]);
      expect(free()).toBeGreaterThan(RESERVE_BYTES);
      await closeSnapshots(store);
      // If the newest one is damaged, its place is used, and the oldest stays.
      const file = new Database(storePaths({ dataDir }).snapshots);
      file.run("UPDATE pieces SET bytes = x'00' WHERE at = 0 AND serial = (SELECT max(serial) FROM pieces)");
      file.close(true);
      store = await open();
      expect(await take(4, 12)).toBe("taken");
      expect(store.list().map(({ index }) => index)).toEqual([10, 12]);
      await closeSnapshots(store);
    } finally {
      small?.unmount();
    }
  },
);

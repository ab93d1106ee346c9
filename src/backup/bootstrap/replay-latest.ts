import { INDEX_MARGIN } from "../../fsm/index.ts";
import { readCatalog } from "../archive/catalog.ts";
import { putIndexMark } from "../archive/index-marks.ts";
import { writersIn, type Writer } from "../archive/other-writers.ts";
import { ArchiveReader } from "../archive/reader.ts";
import { replay } from "../archive/replay.ts";
import type { ObjectStore } from "../store/object-store.ts";
import type { LatestPoint } from "./replay-protocol.ts";

export interface LatestBackup {
  readonly point: LatestPoint;
  /** Read it to its end before restoring it: only then does the store have the index mark. */
  readonly backup: AsyncGenerator<Uint8Array, undefined>;
}

/** Who wrote the store last. Undefined: it is empty. @throws StoreError */
export async function findWriters(store: ObjectStore): Promise<readonly Writer[] | undefined> {
  const catalog = await readCatalog(new ArchiveReader({ store }), { isWhole: false });
  // With other objects the URL may be wrong, and the replay names them.
  return catalog.timelines.length === 0 && catalog.other === undefined ? undefined : writersIn(catalog);
}

/** Replays the latest point of a store. @throws Error with a message for the operator */
export async function replayLatest(store: ObjectStore, { isReadOnly = false } = {}): Promise<LatestBackup> {
  const replayed = await replay(new ArchiveReader({ store }));
  const { timeline, stateIndex, time, keys, warnings } = replayed;
  // The lost cluster may have restored a backup in its last seconds, which lifted its indexes.
  const indexMin = replayed.newestIndex + INDEX_MARGIN;
  async function* backup(): AsyncGenerator<Uint8Array, undefined> {
    yield* replayed.backup();
    // The new cluster may be lost before its first snapshot. The next one must still begin above all its indexes.
    if (!isReadOnly) await putIndexMark(store, indexMin + 2 * INDEX_MARGIN);
  }
  return { point: { timeline, stateIndex, time, keys, warnings, indexMin }, backup: backup() };
}

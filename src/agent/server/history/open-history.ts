import { join } from "node:path";
import { messageOf } from "../../../base/index.ts";
import { History, type HistoryOptions } from "../../../history/index.ts";
import type { KonsulFsm } from "../../../fsm/index.ts";
import type { SnapshotStore } from "../../../node/index.ts";
import { databaseFiles, removeDatabase } from "../../../storage/index.ts";
import type { NodeStart } from "../../start-options.ts";

/** The history's share of the disk reserve. The rest is for deletes, and for the snapshot after them. */
const SPARE_SHARE = 1 / 16;
const SPARE_BYTES_MIN = 1024 * 1024;
/** Of the free memory, for the changes of one entry. Their buffer is copied as it grows. */
const ENTRY_SHARE = 1 / 4;
/** After a peak, little memory counts as free, although the allocator can reuse much of it. */
const ENTRY_BYTES_MIN = 8 * 1024 * 1024;

/** Opens `history.db`. Undefined: the history is disabled, or cannot be opened now. */
export async function openHistory(
  { config, clock, logger, isDev, memory }: NodeStart,
  fsm: KonsulFsm,
  { lineage, isShortOfSpace }: Pick<HistoryOptions, "lineage" | "isShortOfSpace">,
): Promise<History | undefined> {
  const { keptMs, bytesMax } = config.history;
  const path = isDev ? ":memory:" : join(config.dataDir, "history.db");
  if (keptMs === 0 || bytesMax === 0) {
    // It would keep old values beyond the limit, and no erasure would reach them.
    if (!isDev && databaseFiles(path).length > 0) {
      removeDatabase(path);
      logger.warn("Deleted the history, because history.keep or history.max_bytes is 0", { path });
    }
    return undefined;
  }
  const warn = (message: string): void => logger.warn(message);
  const excluded = (): readonly string[] => config.history.exclude;
  const spareBytes = Math.max(SPARE_BYTES_MIN, config.limits.diskReserveBytes * SPARE_SHARE);
  const entryBytesMax = (): number => Math.max(ENTRY_BYTES_MIN, memory.freeBytes * ENTRY_SHARE);
  const limits = { keptMs, bytesMax, spareBytes, entryBytesMax };
  const history = new History({ path, ...limits, excluded, lineage, clock, isShortOfSpace, warn });
  try {
    await history.open(fsm);
    return history;
  } catch (cause) {
    const reason = messageOf(cause);
    warn(`Cannot open the history, which stays disabled until the next start: ${path}: ${reason}`);
    await history.close();
    return undefined;
  }
}

/**
 * After a restart, a node does not replay the entries before a snapshot. So a snapshot completes only when the history
 * has their changes on disk.
 */
export function snapshotsAfterHistory(snapshots: SnapshotStore, history: History | undefined): SnapshotStore {
  if (history === undefined) return snapshots;
  return {
    create: () => {
      const writer = snapshots.create();
      return {
        write: (part, ready) => writer.write(part, ready),
        complete: (draft, done) => void history.sync().then(() => writer.complete(draft, done)),
        abort: () => writer.abort(),
      };
    },
    list: () => snapshots.list(),
    openStored: (id) => snapshots.openStored(id),
    received: (meta) => snapshots.received(meta),
    receive: (meta, chunk, done) => snapshots.receive(meta, chunk, done),
    load: (id, part, done) => snapshots.load(id, part, done),
    makeRoom: (done) => snapshots.makeRoom(done),
    close: (done) => snapshots.close(done),
  };
}

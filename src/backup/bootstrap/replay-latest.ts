import { EMPTY_BYTES } from "../../base/index.ts";
import { INDEX_MARGIN } from "../../fsm/index.ts";
import { readCatalog } from "../archive/catalog.ts";
import { indexMarkName } from "../archive/layout.ts";
import { replay } from "../archive/replay.ts";
import type { ObjectStore } from "../store/object-store.ts";
import type { LatestPoint } from "./replay-protocol.ts";

export interface LatestBackup {
  readonly point: LatestPoint;
  /** It needs the store until its end. */
  readonly backup: AsyncGenerator<Uint8Array, undefined>;
}

/** Replays the latest point of a store. Undefined: the store is empty. @throws Error with a message for the operator */
export async function replayLatest(store: ObjectStore): Promise<LatestBackup | undefined> {
  const catalog = await readCatalog(store);
  if (catalog.timelines.length === 0) {
    // The URL may be wrong, or a later release may have written the backups.
    const other = catalog.foreign.find((name) => !name.startsWith("probe-"));
    if (other !== undefined)
      throw new Error(`The store has no backups at this URL, but other objects, such as ${other}`);
    if (catalog.newestIndex > 0) throw new Error("The store had backups at this URL, and only indexes/ is left");
    return undefined;
  }
  const replayed = await replay(store, catalog);
  const { timeline, stateIndex, time, keys, warnings } = replayed;
  // The lost cluster may have restored a backup in its last seconds, which lifted its indexes.
  const indexMin = replayed.newestIndex + INDEX_MARGIN;
  // The new cluster may be lost before its first snapshot. The next one must still begin above all its indexes.
  const mark = async (): Promise<void> => store.put(indexMarkName(indexMin + 2 * INDEX_MARGIN), EMPTY_BYTES);
  return {
    point: { timeline, stateIndex, time, keys, warnings, indexMin },
    backup: beforeLast(replayed.backup(), mark),
  };
}

/** Holds the last chunk back until `work` has succeeded. A restore cannot end without it. */
async function* beforeLast(
  chunks: AsyncIterable<Uint8Array>,
  work: () => Promise<void>,
): AsyncGenerator<Uint8Array, undefined> {
  let held: Uint8Array | undefined;
  for await (const chunk of chunks) {
    if (held !== undefined) yield held;
    held = chunk;
  }
  await work();
  if (held !== undefined) yield held;
}

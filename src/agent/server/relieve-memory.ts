import type { PagingSnapshots } from "../../app/index.ts";
import type { KonsulFsm } from "../../fsm/index.ts";
import type { NodeStart } from "../start-options.ts";
import { clearRowCaches } from "../sweep-row-caches.ts";

/**
 * Under memory pressure, empties the caches of rows, and ends the reads that keep an earlier state for as long as their
 * reader likes. Returns a function that stops this.
 */
export function relieveMemory(
  { memory, logger }: NodeStart,
  fsm: Pick<KonsulFsm, "cancelBackups" | "registry" | "stateBytes">,
  pagingSnapshots: PagingSnapshots,
): () => void {
  return memory.onPressure(() => {
    clearRowCaches(fsm.registry);
    const [backups, lists] = [fsm.cancelBackups(), pagingSnapshots.clear()];
    if (backups + lists === 0) return;
    logger.warn("Cancelled reads of an earlier state, to free memory", {
      backups,
      paged_lists: lists,
      limit_bytes: memory.limitBytes,
      state_bytes: fsm.stateBytes(),
      advice: "repeat them when there are fewer writes, or give the servers more memory",
    });
  });
}

import { KEY_ROWS_CACHE } from "../api/consul/index.ts";
import { repeat, type Clock } from "../base/index.ts";
import type { RegistryQueries, RowCache } from "../fsm/index.ts";

const SWEEP_MS = 60_000;

/** The caches of the rows of long lists. What the APIs have rendered from a row is collected with it. */
export function rowCachesOf(registry: Pick<RegistryQueries, "caches">): readonly RowCache[] {
  return [...registry.caches(), KEY_ROWS_CACHE];
}

/** Empties each cache after a minute with little use. Returns a function that stops this. */
export function sweepRowCaches(clock: Clock, registry: Pick<RegistryQueries, "caches">): () => void {
  return repeat(clock, SWEEP_MS, () => {
    for (const cache of rowCachesOf(registry)) cache.clearIfIdle();
  });
}

import type { Clock } from "../base/index.ts";

const MIB = 1024 * 1024;
const CHECK_MS = 2;
const STEP_BYTES_MIN = 32 * MIB;
/** With the default limit, this is 3/8 of the memory. A smaller process has room for any garbage. */
const CALM_STEPS = 6;
/** With more objects, waiting for the collection would delay Raft. Buffers do not make it longer. */
const BLOCKING_OBJECT_BYTES_MAX = 48 * MIB;

export interface GarbageGuardParts {
  readonly clock: Pick<Clock, "now">;
  readonly bufferedBytesMax: () => number;
  readonly usage: () => Pick<NodeJS.MemoryUsage, "rss" | "external" | "heapUsed">;
  readonly collect: (isBlocking: boolean) => void;
}

/**
 * A buffer that is refused or evicted leaves the budget at once, but stays in memory until it is collected. The
 * runtime's collector runs concurrently, and falls hundreds of MiB behind a flood. Returns a function to call at each
 * rejection, which collects if the process is large and its buffers have grown by the budget's limit.
 */
export function garbageGuard({ clock, bufferedBytesMax, usage, collect }: GarbageGuardParts): () => void {
  let dueAt = -Infinity;
  /** The least size of all buffers since the last collection. */
  let lowBytes = Infinity;
  return () => {
    if (clock.now() < dueAt) return;
    const { rss, external, heapUsed } = usage();
    const stepBytes = Math.max(STEP_BYTES_MIN, bufferedBytesMax());
    lowBytes = Math.min(lowBytes, external);
    if (rss > CALM_STEPS * stepBytes && external > lowBytes + stepBytes) {
      collect(heapUsed - external < BLOCKING_OBJECT_BYTES_MAX);
      lowBytes = usage().external;
    }
    dueAt = clock.now() + CHECK_MS;
  };
}

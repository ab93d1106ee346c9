import { heapStats } from "bun:jsc";

/** The objects on the heap. Without a collector, as with `STEADY` of environment.ts, these are all so far. */
export function objectCount(): number {
  return Object.values(heapStats().objectTypeCounts).reduce((sum, one) => sum + one, 0);
}

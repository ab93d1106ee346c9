// What the instrumented source calls. Workers share the state, as the history has a cache too.
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

const [PLAIN, PLANTED, HITS] = [0, 1, 2];
const EDITS_MAX = 1024;

const shared = getEnvironmentData("caches") ?? new SharedArrayBuffer(4 * (HITS + EDITS_MAX));
setEnvironmentData("caches", shared);
const state = new Int32Array(shared);

export const isPlain = () => Atomics.load(state, PLAIN) === 1;
export const isPlanted = (edit: number) => Atomics.load(state, PLANTED) === edit + 1;
export const plant = (edit: number) => Atomics.store(state, PLANTED, edit + 1);
export const hitsOf = (edit: number) => Atomics.load(state, HITS + edit);

/** Counts the value if it is truthy, and returns it. */
export function hit(edit: number, value) {
  if (value && !isPlain()) Atomics.add(state, HITS + edit, 1);
  return value;
}

/** Stands for a map on which only `getOrInsertComputed` is called. */
export function memo(edit: number, map) {
  if (isPlain()) return new Map();
  return {
    getOrInsertComputed: (key, compute) => {
      hit(edit, map.has(key));
      return map.getOrInsertComputed(key, compute);
    },
  };
}

/** While `read` runs, no agent of this process takes anything from a cache. */
export async function withoutCaches<T>(read: () => Promise<T>): Promise<T> {
  Atomics.store(state, PLAIN, 1);
  try {
    return await read();
  } finally {
    Atomics.store(state, PLAIN, 0);
  }
}

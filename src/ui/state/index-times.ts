import { signal } from "@preact/signals";
import { readTimes } from "../api/cluster.ts";
import { serverTime } from "./server-time.ts";

/** Pairs of log index and time, ascending. Keys, sessions and instances store only the index of their last change. */
const times = signal<readonly (readonly [index: number, ms: number])[]>([]);
let isStarted = false;

async function load(): Promise<void> {
  const last = times.peek().at(-1)?.[0] ?? 0;
  const newer = await readTimes(last).catch(() => []);
  if (newer.length > 0) times.value = [...times.peek().filter(([index]) => index < (newer[0]?.[0] ?? 0)), ...newer];
}

/** The time of an index, to the minute; undefined if unknown. */
export function timeOf(index: number): number | undefined {
  if (!isStarted) {
    isStarted = true;
    void load();
    setInterval(() => void load(), 30_000);
  }
  const known = times.value;
  let [low, high] = [0, known.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((known[middle]?.[0] ?? 0) < index) low = middle + 1;
    else high = middle;
  }
  // Later than the last pair: within the last minute.
  if (low === known.length) return known.length === 0 ? undefined : serverTime();
  // Earlier than the first pair: the time is unknown.
  return low === 0 && (known[0]?.[0] ?? 0) > index ? undefined : known[low]?.[1];
}

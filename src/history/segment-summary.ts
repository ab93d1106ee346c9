import { RECORDED_TABLES } from "../fsm/index.ts";
import { eachChange } from "./batch.ts";

/** FNV-1a: keys are short, and a native call would cost more than the whole loop. */
export function hashOfKey(bytes: Uint8Array, from = 0, to = bytes.length): number {
  let hash = 0x811c9dc5;
  for (let at = from; at < to; at += 1) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x01000193);
  return hash >>> 0;
}

/** Lets a search skip a segment without reading it. */
interface Summary {
  /** The hashes of all its keys, sorted, 4 bytes each. */
  readonly keys: Uint8Array;
  /** Whether it may contain health changes. */
  readonly hasHealth: boolean;
}

export function summaryOf(bytes: Uint8Array): Summary {
  const hashes: number[] = [];
  let hasHealth = false;
  eachChange(bytes, ({ table, keyFrom, keyTo }) => {
    hashes.push(hashOfKey(bytes, keyFrom, keyTo));
    hasHealth ||= table === RECORDED_TABLES.checks || table === RECORDED_TABLES.instances;
  });
  const sorted = Uint32Array.from(hashes).toSorted();
  let count = 0;
  for (const hash of sorted) {
    if (count > 0 && sorted[count - 1] === hash) continue;
    sorted[count] = hash;
    count += 1;
  }
  return { keys: new Uint8Array(sorted.buffer, 0, count * 4), hasHealth };
}

export function hasKeyHash(keys: Uint8Array, hash: number): boolean {
  const hashes = new Uint32Array(keys.buffer, keys.byteOffset, keys.byteLength / 4);
  let [low, high] = [0, hashes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((hashes[middle] ?? 0) < hash) low = middle + 1;
    else high = middle;
  }
  return hashes[low] === hash;
}

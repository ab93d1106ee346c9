import { RECORDED_TABLES } from "../fsm/index.ts";
import { eachChange, type ChangeFilter } from "./batch.ts";

const SLASH = 0x2f;
const EMPTY_HASH = 0x811c9dc5;

/** FNV-1a: keys are short, and a native call would cost more than the whole loop. */
function withByte(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, 0x01000193) >>> 0;
}

function hashOf(key: Uint8Array): number {
  return key.reduce(withByte, EMPTY_HASH);
}

/** Lets a search skip a segment without reading it. */
interface Summary {
  /**
   * The hashes of its keys and of their folders, and the numbers of its tables, sorted, 4 bytes each. It begins with
   * two zeros. A summary of 1.1.0 has only the hashes of keys, each once.
   */
  readonly keys: Uint8Array;
  /** Whether it may contain health changes. */
  readonly hasHealth: boolean;
}

export function summaryOf(bytes: Uint8Array): Summary {
  const hashes: number[] = [];
  const shared = new Set<number>();
  let hasHealth = false;
  eachChange(bytes, ({ table, keyFrom, keyTo }) => {
    let hash = EMPTY_HASH;
    for (let at = keyFrom; at < keyTo; at += 1) {
      hash = withByte(hash, bytes[at] ?? 0);
      if (bytes[at] === SLASH) shared.add(hash | 0);
    }
    hashes.push(hash);
    shared.add(table);
    hasHealth ||= table === RECORDED_TABLES.checks || table === RECORDED_TABLES.instances;
  });
  const sorted = Uint32Array.from([0, 0, ...hashes, ...shared]).toSorted();
  let count = 2;
  for (const hash of sorted.subarray(count)) {
    if (sorted[count - 1] === hash) continue;
    sorted[count] = hash;
    count += 1;
  }
  return { keys: new Uint8Array(sorted.buffer, 0, count * 4), hasHealth };
}

/** Tells from the `keys` of its summary whether a search must read a segment. */
export type SegmentTest = (keys: Uint8Array) => boolean;

/** Passes each segment that may have a change that matches one of these filters. */
export function mayMatch(filters: readonly ChangeFilter[]): SegmentTest {
  const tests = filters.map(testOf);
  return (keys) => {
    const hashes = new Uint32Array(keys.buffer, keys.byteOffset, keys.byteLength / 4);
    return tests.some((test) => test(hashes));
  };
}

function testOf({ key, prefix, table, tables }: ChangeFilter): (hashes: Uint32Array) => boolean {
  if (key !== undefined) {
    const hash = hashOf(key);
    return (hashes) => has(hashes, hash);
  }
  const folder =
    prefix?.includes(SLASH) === true ? hashOf(prefix.subarray(0, prefix.lastIndexOf(SLASH) + 1)) : undefined;
  const wanted = table === undefined ? tables : [table];
  return (hashes) =>
    hashes[1] !== 0 ||
    ((folder === undefined || has(hashes, folder)) && (wanted?.some((one) => has(hashes, one)) ?? true));
}

function has(hashes: Uint32Array, hash: number): boolean {
  let [low, high] = [0, hashes.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((hashes[middle] ?? 0) < hash) low = middle + 1;
    else high = middle;
  }
  return hashes[low] === hash;
}

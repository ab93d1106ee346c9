import { compareBytes, keyText } from "../../../base/index.ts";
import type { OutputGate } from "../../../fsm/index.ts";
import type { IncrementalFields } from "../lists.ts";
import type { VisibleKeys } from "./visible-keys.ts";

const SLASH = 0x2f;
const PREFIXES_MAX = 100;
/** Bounds the work for one key. */
const DEPTH_MAX = 8;

interface Folder {
  readonly prefix: Uint8Array;
  keys: number;
  bytes: number;
  /** The number of keys in its last subfolder. */
  innerKeys: number;
}

/** The largest prefixes that end in a slash, at any depth, with the bytes of their keys and values. */
export function* prefixSizes(visible: VisibleKeys, prefix: Uint8Array, gate: OutputGate): IncrementalFields {
  const total = { keys: 0, bytes: 0 };
  /** The folders of the last key, outermost first. Keys come in order, so a folder that is left is complete. */
  const open: Folder[] = [];
  let largest: Folder[] = [];
  const closeFrom = (depth: number): void => {
    for (const folder of open.splice(depth).toReversed()) {
      // A folder with nothing but one subfolder would repeat its figures.
      if (folder.keys > folder.innerKeys) largest.push(folder);
    }
    if (largest.length >= 2 * PREFIXES_MAX) largest = largestOf(largest);
  };
  for (const { key, row } of visible.pairs({ prefix, bytesMax: Infinity })) {
    gate.keyName(key);
    const left = open.findIndex((one) => compareBytes(key.subarray(0, one.prefix.length), one.prefix) !== 0);
    if (left !== -1) closeFrom(left);
    while (open.length < DEPTH_MAX) {
      const slash = key.indexOf(SLASH, (open.at(-1)?.prefix ?? prefix).length);
      if (slash === -1) break;
      open.push({ prefix: key.subarray(0, slash + 1), keys: 0, bytes: 0, innerKeys: 0 });
    }
    for (const sum of [total, ...open]) {
      sum.keys += 1;
      sum.bytes += key.length + row.value.length;
    }
    for (const [depth, folder] of open.entries()) folder.innerKeys = open[depth + 1]?.keys ?? 0;
    yield undefined;
  }
  closeFrom(0);
  yield ["keys", total.keys];
  yield ["bytes", total.bytes];
  yield [
    "prefixes",
    largestOf(largest).map((one) => ({ prefix: keyText(one.prefix), keys: one.keys, bytes: one.bytes })),
  ];
}

function largestOf(folders: readonly Folder[]): Folder[] {
  return folders.toSorted((a, b) => b.bytes - a.bytes).slice(0, PREFIXES_MAX);
}

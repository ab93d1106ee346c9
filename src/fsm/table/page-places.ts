import type { ByteReader, Measure } from "../../base/index.ts";
import { Inner, type Node } from "./page-nodes.ts";

/** The rows below a frozen root that come before this key: their number or their bytes. */
export function sumBefore(root: Node, key: Uint8Array, measure: Measure): number {
  let [node, before] = [root, 0];
  while (node instanceof Inner) {
    const place = node.placeOf(key);
    before += node.sumsBefore(measure)[place] ?? 0;
    node = node.child(place);
  }
  const at = node.find(key);
  return before + node.sumBefore(at < 0 ? ~at : at, measure);
}

/** The key with so many rows before it below a frozen root. */
export function keyAt(root: Node, place: number): ByteReader | undefined {
  let [node, left] = [root, place];
  while (node instanceof Inner) {
    const before = node.sumsBefore("rows");
    const at = lastNotAbove(before, left);
    if (at === node.count) return undefined;
    left -= before[at] ?? 0;
    node = node.child(at);
  }
  return left < node.count ? node.key(left) : undefined;
}

/** The place of the last number that is not above this one. They ascend from 0. */
function lastNotAbove(numbers: Float64Array, wanted: number): number {
  let [low, high] = [0, numbers.length - 1];
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if ((numbers[middle] ?? 0) <= wanted) low = middle;
    else high = middle - 1;
  }
  return low;
}

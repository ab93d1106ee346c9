/** Lines that replaced others. `at` is their first line in the older text, `to` in the newer one, both from 0. */
export interface Hunk {
  readonly at: number;
  readonly to: number;
  readonly was: readonly string[];
  readonly now: readonly string[];
}

/** Beyond this edit distance, a minimal diff would take too long. */
const DISTANCE_MAX = 200;

type Items = readonly string[];
/** `length` items that are equal, from `at` in the older list and from `to` in the newer one. */
type Run = readonly [at: number, to: number, length: number];

/** A line diff. */
export function difference(older: string, newer: string): readonly Hunk[] {
  return listDifference(older.split("\n"), newer.split("\n"), DISTANCE_MAX);
}

/** A diff of lines or words in about linear time. It is always correct, and minimal up to `distanceMax` edits. */
export function listDifference(a: Items, b: Items, distanceMax = linearDistance(a, b)): readonly Hunk[] {
  const { start, was, now } = withoutEqualEnds(a, b);
  const runs = minimalRuns(was, now, distanceMax) ?? anchoredRuns(was, now);
  const hunks: Hunk[] = [];
  let [x, y] = [0, 0];
  for (const [at, to, length] of [...runs, [was.length, now.length, 0] as const]) {
    if (at > x || to > y) hunks.push({ at: start + x, to: start + y, was: was.slice(x, at), now: now.slice(y, to) });
    [x, y] = [at + length, to + length];
  }
  return hunks;
}

/** The parts of two lists between their equal first and last items. Both begin at `start`. */
export function withoutEqualEnds(
  a: Items,
  b: Items,
): { readonly start: number; readonly was: Items; readonly now: Items } {
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start += 1;
  let end = 0;
  while (end < a.length - start && end < b.length - start && a.at(-1 - end) === b.at(-1 - end)) end += 1;
  return { start, was: a.slice(start, a.length - end), now: b.slice(start, b.length - end) };
}

/** The search takes the square of the distance in steps. */
function linearDistance(a: Items, b: Items): number {
  return Math.min(DISTANCE_MAX, 16 + 2 * Math.sqrt(a.length + b.length));
}

/** Undefined: it takes more edits. @see Myers, An O(ND) difference algorithm, 1986 */
function minimalRuns(a: Items, b: Items, distanceMax: number): readonly Run[] | undefined {
  if (a.length === 0 || b.length === 0) return [];
  // For each distance, the furthest x on each of its diagonals, from -distance to distance in steps of two.
  const trace: number[][] = [];
  for (let distance = 0; distance <= distanceMax; distance += 1) {
    const [previous = [], furthest]: [number[] | undefined, number[]] = [trace.at(-1), []];
    trace.push(furthest);
    for (let slot = 0; slot <= distance; slot += 1) {
      const diagonal = 2 * slot - distance;
      let x = startOf(previous, slot);
      while (x < a.length && x - diagonal < b.length && a[x] === b[x - diagonal]) x += 1;
      furthest.push(x);
      if (x >= a.length && x - diagonal >= b.length) return backtrack(trace, slot);
    }
  }
  return undefined;
}

/** Whether the best path to a diagonal ends with an added item, and not with a removed one. */
function isAddition(previous: readonly number[], slot: number): boolean {
  return slot === 0 || (slot < previous.length && (previous[slot - 1] ?? 0) < (previous[slot] ?? 0));
}

function startOf(previous: readonly number[], slot: number): number {
  return isAddition(previous, slot) ? (previous[slot] ?? 0) : (previous[slot - 1] ?? 0) + 1;
}

function backtrack(trace: readonly (readonly number[])[], lastSlot: number): readonly Run[] {
  const runs: Run[] = [];
  let slot = lastSlot;
  for (let distance = trace.length - 1; distance >= 0; distance -= 1) {
    const previous = trace[distance - 1] ?? [];
    const [start, end] = [startOf(previous, slot), trace[distance]?.[slot] ?? 0];
    if (end > start) runs.push([start, start - (2 * slot - distance), end - start]);
    if (!isAddition(previous, slot)) slot -= 1;
  }
  return runs.toReversed();
}

/** Aligns the items that occur once on each side, as patience diff does, and compares what is between them. */
function anchoredRuns(a: Items, b: Items): readonly Run[] {
  const runs: Run[] = [];
  let [x, y] = [0, 0];
  for (const anchor of [...anchorsOf(a, b), [a.length, b.length, 0] as const]) {
    const [was, now] = [a.slice(x, anchor[0]), b.slice(y, anchor[1])];
    for (const [at, to, length] of minimalRuns(was, now, linearDistance(was, now)) ?? [])
      runs.push([x + at, y + to, length]);
    if (anchor[2] > 0) runs.push(anchor);
    [x, y] = [anchor[0] + 1, anchor[1] + 1];
  }
  return runs;
}

interface Chain {
  readonly run: Run;
  readonly previous: Chain | undefined;
}

/** The longest sequence of unique items that has the same order on both sides. */
function anchorsOf(a: Items, b: Items): readonly Run[] {
  const [inA, inB] = [uniquePositions(a), uniquePositions(b)];
  // For each length, the chain that ends earliest in `b`.
  const chains: Chain[] = [];
  for (const [item, at] of inA) {
    const to = inB.get(item) ?? -1;
    if (at === -1 || to === -1) continue;
    let [low, high] = [0, chains.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((chains[middle]?.run[1] ?? 0) < to) low = middle + 1;
      else high = middle;
    }
    chains[low] = { run: [at, to, 1], previous: chains[low - 1] };
  }
  const anchors: Run[] = [];
  for (let chain = chains.at(-1); chain !== undefined; chain = chain.previous) anchors.push(chain.run);
  return anchors.toReversed();
}

/** The position of each item; -1 if it is repeated. */
function uniquePositions(items: Items): ReadonlyMap<string, number> {
  const positions = new Map<string, number>();
  for (const [at, item] of items.entries()) positions.set(item, positions.has(item) ? -1 : at);
  return positions;
}

function isApart(a: Hunk, b: Hunk): boolean {
  return a.at + a.was.length < b.at || b.at + b.was.length < a.at;
}

/** A three-way merge; undefined if the changes touch the same or adjacent lines. */
export function mergeChanges(base: string, mine: string, theirs: string): string | undefined {
  const [ours, others] = [difference(base, mine), difference(base, theirs)];
  if (!ours.every((one) => others.every((other) => isApart(one, other)))) return undefined;
  const lines = base.split("\n");
  for (const { at, was, now } of [...ours, ...others].toSorted((a, b) => b.at - a.at))
    lines.splice(at, was.length, ...now);
  return lines.join("\n");
}

/** How many lines differ: a changed line counts once. */
export function linesOf(hunks: readonly Hunk[]): number {
  return hunks.reduce((sum, { was, now }) => sum + Math.max(was.length, now.length), 0);
}

/** Lines that replaced others. `at` is their first line in the older text, `to` in the newer one, both from 0. */
export interface Hunk {
  readonly at: number;
  readonly to: number;
  readonly was: readonly string[];
  readonly now: readonly string[];
}

/** Beyond this edit distance, the rest counts as one hunk: a minimal diff would take too long. */
const DISTANCE_MAX = 200;

/** A line diff. @see Myers, An O(ND) difference algorithm, 1986 */
export function difference(older: string, newer: string): readonly Hunk[] {
  const [a, b] = [older.split("\n"), newer.split("\n")];
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start += 1;
  let end = 0;
  while (end < a.length - start && end < b.length - start && a.at(-1 - end) === b.at(-1 - end)) end += 1;
  const [was, now] = [a.slice(start, a.length - end), b.slice(start, b.length - end)];
  if (was.length === 0 && now.length === 0) return [];
  const steps = shortestPath(was, now);
  if (steps === undefined) return [{ at: start, to: start, was, now }];
  return hunksOf(steps, was, now).map((hunk) => ({ ...hunk, at: hunk.at + start, to: hunk.to + start }));
}

/** Points `[x, y]` of the edit graph. Each step keeps, removes or adds a line. */
type EditPath = readonly (readonly [x: number, y: number])[];

function shortestPath(a: readonly string[], b: readonly string[]): EditPath | undefined {
  const max = Math.min(a.length + b.length, DISTANCE_MAX);
  const furthest = new Map<number, number>([[1, 0]]);
  const trace: Map<number, number>[] = [];
  for (let distance = 0; distance <= max; distance += 1) {
    trace.push(new Map(furthest));
    for (let k = -distance; k <= distance; k += 2) {
      let x = isDown(furthest, k, distance) ? (furthest.get(k + 1) ?? 0) : (furthest.get(k - 1) ?? 0) + 1;
      while (x < a.length && x - k < b.length && a[x] === b[x - k]) x += 1;
      furthest.set(k, x);
      if (x >= a.length && x - k >= b.length) return backtrack(trace, a.length, b.length);
    }
  }
  return undefined;
}

function isDown(furthest: ReadonlyMap<number, number>, k: number, distance: number): boolean {
  return k === -distance || (k !== distance && (furthest.get(k - 1) ?? 0) < (furthest.get(k + 1) ?? 0));
}

function backtrack(trace: readonly ReadonlyMap<number, number>[], endX: number, endY: number): EditPath {
  const path: (readonly [number, number])[] = [[endX, endY]];
  let [x, y] = [endX, endY];
  for (let distance = trace.length - 1; distance >= 0; distance -= 1) {
    const furthest = trace[distance] ?? new Map<number, number>();
    const k = x - y;
    const from = isDown(furthest, k, distance) ? k + 1 : k - 1;
    const [fromX, fromY] = distance === 0 ? [0, 0] : [furthest.get(from) ?? 0, (furthest.get(from) ?? 0) - from];
    while (x > fromX && y > fromY) path.push([--x, --y]);
    if (distance > 0) path.push([fromX, fromY]);
    [x, y] = [fromX, fromY];
  }
  return path.toReversed();
}

function hunksOf(path: EditPath, a: readonly string[], b: readonly string[]): readonly Hunk[] {
  const hunks: Hunk[] = [];
  let [startX, startY] = path[0] ?? [0, 0];
  let [x, y] = [startX, startY];
  const close = (): void => {
    if (x > startX || y > startY)
      hunks.push({ at: startX, to: startY, was: a.slice(startX, x), now: b.slice(startY, y) });
  };
  for (const [nextX, nextY] of path.slice(1)) {
    const isKept = nextX > x && nextY > y;
    if (isKept) {
      close();
      [startX, startY] = [nextX, nextY];
    }
    [x, y] = [nextX, nextY];
  }
  close();
  return hunks;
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

const LINE_MAX = 160;
const AROUND = 40;

/**
 * The part of a line that differs from the other one, with some context. A short line is returned whole, but a JSON
 * value is often one line of thousands of characters.
 */
export function changedPart(line: string, other = ""): string {
  if (line.length <= LINE_MAX) return line;
  let start = 0;
  while (start < line.length && line[start] === other[start]) start += 1;
  let end = line.length;
  for (let rest = other.length; end > start && rest > start && line[end - 1] === other[rest - 1]; rest -= 1) end -= 1;
  const from = Math.max(0, start - AROUND);
  const to = Math.min(line.length, end + AROUND, from + LINE_MAX);
  return `${from > 0 ? "…" : ""}${line.slice(from, to)}${to < line.length ? "…" : ""}`;
}

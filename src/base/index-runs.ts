/** Log indexes from `first` to `last`, inclusive. */
export type IndexRun = readonly [first: number, last: number];

/** Ascending, and as few as possible. */
export function indexRunsOf(indexes: Iterable<number>): readonly IndexRun[] {
  const runs: [number, number][] = [];
  for (const index of [...indexes].toSorted((a, b) => a - b)) {
    const last = runs.at(-1);
    if (last !== undefined && index <= last[1] + 1) last[1] = index;
    else runs.push([index, index]);
  }
  return runs;
}

/** `12-15,17` */
export function formatIndexRuns(runs: readonly IndexRun[]): string {
  return runs.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(",");
}

/** The runs of an ascending list such as `12-15,17`. Undefined: the text is no such list. */
export function parseIndexRuns(text: string): readonly IndexRun[] | undefined {
  const runs: IndexRun[] = [];
  for (const part of text.split(",")) {
    const [, first, last = first] = /^(\d{1,15})(?:-(\d{1,15}))?$/.exec(part) ?? [];
    if (!(Number(first) > (runs.at(-1)?.[1] ?? 0) && Number(last) >= Number(first))) return undefined;
    runs.push([Number(first), Number(last)]);
  }
  return runs;
}

/** `runs` must be ascending. */
export function isInRuns(runs: readonly IndexRun[], index: number): boolean {
  let [low, high] = [0, runs.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((runs[middle]?.[1] ?? 0) < index) low = middle + 1;
    else high = middle;
  }
  return (runs[low]?.[0] ?? Infinity) <= index;
}

/** Sorted in one step each, and merged in steps of this size. */
const RUN = 1000;

/** A stable sort in small steps, for lists of any length. */
export function* sortInSteps<T>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
): Generator<undefined, readonly T[]> {
  let runs: (readonly T[])[] = [];
  for (let from = 0; from < items.length; from += RUN) {
    runs.push(items.slice(from, from + RUN).toSorted(compare));
    yield;
  }
  while (runs.length > 1) {
    const merged: (readonly T[])[] = [];
    for (let at = 0; at < runs.length; at += 2) merged.push(yield* merge(runs[at] ?? [], runs[at + 1] ?? [], compare));
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<T>(
  first: readonly T[],
  second: readonly T[],
  compare: (a: T, b: T) => number,
): Generator<undefined, readonly T[]> {
  const merged: T[] = [];
  let [i, j] = [0, 0];
  while (merged.length < first.length + second.length) {
    const a = first[i];
    const b = second[j];
    // Of equal items, that of the first list stays first.
    const isFirst = b === undefined || (a !== undefined && compare(a, b) <= 0);
    const next = isFirst ? a : b;
    if (isFirst) i += 1;
    else j += 1;
    if (next !== undefined) merged.push(next);
    if (merged.length % RUN === 0) yield;
  }
  return merged;
}

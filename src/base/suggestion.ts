/** ` (did you mean X?)`, if a known name is close. */
export function suggestion(wrong: string, known: readonly string[], prefix = ""): string {
  const best = closest(wrong, known);
  return best === undefined ? "" : ` (did you mean ${prefix}${best}?)`;
}

/** The most similar name, if a typo explains the difference. */
export function closest(wrong: string, known: readonly string[]): string | undefined {
  let best = withoutSection(wrong, known);
  // Nearly every short word is only two letters away from another one.
  let bestDistance = best === undefined ? Math.max(1, Math.floor(wrong.length / 3)) + 1 : 2;
  for (const name of known) {
    const distance = editDistance(wrong.toLowerCase(), name.toLowerCase());
    if (distance < bestDistance) [best, bestDistance] = [name, distance];
  }
  return best;
}

/** A top-level setting that was put into a section: `port` for `http.port`. */
function withoutSection(wrong: string, known: readonly string[]): string | undefined {
  const meant = wrong.toLowerCase().replace(/^(konsul_)?[a-z]+[._]/, "$1");
  return known.find((name) => name.toLowerCase() === meant);
}

/** Counts insertions, deletions, substitutions and transpositions. */
function editDistance(a: string, b: string): number {
  let before: readonly number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const change = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swap = isSwapped ? (before[j - 2] ?? 0) + 1 : Infinity;
      next.push(Math.min(change, swap, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    [before, row] = [row, next];
  }
  return row[b.length] ?? 0;
}

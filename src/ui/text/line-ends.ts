const LINE_END = /\r\n?|\n/g;

/**
 * Restores the line endings that a textarea normalises. Existing lines keep theirs, and new lines get that of the line
 * before. While the text has no line end, as after cutting all of it, those of the `stored` text apply.
 */
export function withLineEnds(last: string, typed: string, stored = ""): string {
  const before = /[\r\n]/.test(last) ? last : stored;
  const ends = before.match(LINE_END) ?? [];
  const old = before.split(LINE_END);
  const lines = typed.split("\n");
  const shorter = Math.min(old.length, lines.length);
  let head = 0;
  while (head < shorter && old[head] === lines[head]) head += 1;
  let tail = 0;
  while (tail < shorter - head && old.at(-1 - tail) === lines.at(-1 - tail)) tail += 1;
  const like = ends[head - 1] ?? ends[0] ?? "\n";
  const endOf = (line: number): string => {
    if (line < head) return ends[line] ?? like;
    return (line < lines.length - tail ? undefined : ends[line + old.length - lines.length]) ?? like;
  };
  return lines.map((line, at) => (at === lines.length - 1 ? line : line + endOf(at))).join("");
}

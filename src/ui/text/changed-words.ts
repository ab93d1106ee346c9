import { listDifference } from "../../base/line-diff.ts";

const TOKEN = /[\p{L}\p{M}\p{N}]+|[^]/gu;
const WORD = /[\p{L}\p{N}]/u;
/** Comparing more tokens would slow down the editor, which shows a diff after each keystroke. */
const TOKENS_MAX = 400;

/** A line in parts: those at even positions are unchanged, and those at odd positions differ. */
export type Parts = readonly string[];

/** Splits the old and the new text of a line where their words differ. Lines without a common word stay whole. */
export function changedWords(was: string, now: string): Readonly<Record<"was" | "now", Parts>> {
  const older = was.match(TOKEN) ?? [];
  const newer = now.match(TOKEN) ?? [];
  const whole = { was: [was], now: [now] };
  if (Math.max(older.length, newer.length) > TOKENS_MAX) return whole;
  const isCut = was.endsWith("…") || now.endsWith("…");
  // Excerpts are cut at the same length, so after an earlier change their ends differ even if the values' do not.
  const hunks = listDifference(older, newer).filter(
    (hunk, index) => !isCut || index === 0 || WORD.test(older.slice(hunk.at + hunk.was.length).join("")),
  );
  const parts = {
    was: split(
      older,
      hunks.map((hunk) => [hunk.at, hunk.at + hunk.was.length]),
    ),
    now: split(
      newer,
      hunks.map((hunk) => [hunk.to, hunk.to + hunk.now.length]),
    ),
  };
  return parts.was.some((part, position) => position % 2 === 0 && WORD.test(part)) ? parts : whole;
}

function split(tokens: readonly string[], ranges: readonly (readonly [number, number])[]): Parts {
  const starts = [0, ...ranges.flat()];
  return starts.map((start, position) => tokens.slice(start, starts[position + 1]).join(""));
}

/** The parts of each row of a diff. If as many added lines follow removed ones, they are compared in pairs. */
export function changedWordsOfRows(
  rows: readonly { readonly sign: string; readonly text: string }[],
): readonly Parts[] {
  const parts: Parts[] = rows.map(({ text }) => [text]);
  const signs = rows.map(({ sign }) => sign).join("");
  // The remark on a missing final newline has the sign `\`. A run without additions matches too, or it would backtrack.
  for (const { index, 1: removed = "", 2: remark = "", 3: added = "" } of signs.matchAll(/(-+)(\\?)(\+*)/g)) {
    if (removed.length !== added.length) continue;
    for (let at = index; at < index + removed.length; at += 1) {
      const partner = at + removed.length + remark.length;
      const { was, now } = changedWords(rows[at]?.text ?? "", rows[partner]?.text ?? "");
      parts[at] = was;
      parts[partner] = now;
    }
  }
  return parts;
}

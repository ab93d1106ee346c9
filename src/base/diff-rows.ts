// The rows of a diff, as the CLI and the web UI show them.
import { listDifference, type Hunk } from "./line-diff.ts";

export interface DiffRow {
  /** `\`: a remark on the previous row. */
  readonly sign: " " | "-" | "+" | "\\";
  /** From 1: in the older text for a removed line, else in the newer one. */
  readonly line: number;
  /** Escaped, and shortened if it is long. */
  readonly text: string;
}

/** Nearby changes with their context. `at` and `to` are as in a `Hunk`. */
export interface DiffSection {
  readonly at: number;
  readonly to: number;
  readonly wasCount: number;
  readonly nowCount: number;
  readonly rows: readonly DiffRow[];
}

export type TextRange = readonly [from: number, to: number];

/** A longer line is shown without its long unchanged parts. */
export const WHOLE_LINE_MAX = 160;
/** Characters of context around a changed part. */
const AROUND = 30;
/** Characters of an unchanged line. */
const UNCHANGED_MAX = 400;
/** A shorter text takes less room than its count. */
const OMITTED_MIN = 24;
const WORD = /[\p{L}\p{N}]+|[^]/gu;
const INVISIBLE = /(?![ \t])[\p{Cc}\p{Cf}\p{Z}]/u;
const ESCAPED = new RegExp(String.raw`${INVISIBLE.source}|\\(?=u([\da-f]{4}))`, "gu");

/** A unified diff with `context` lines around each change. It omits only unchanged text. */
export function diffSections(older: string, newer: string, context: number): readonly DiffSection[] {
  const [a, b] = [terminatedLines(older), terminatedLines(newer)];
  const groups: Hunk[][] = [];
  let end = -Infinity;
  for (const hunk of listDifference(a, b)) {
    if (hunk.to - end > 2 * context) groups.push([]);
    groups.at(-1)?.push(hunk);
    end = hunk.to + hunk.now.length;
  }
  return groups.map((hunks) => sectionOf(hunks, { a, b }, context));
}

/** With their line ends, so that a missing final newline is a difference. */
export function terminatedLines(text: string): readonly string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

function sectionOf(
  hunks: readonly Hunk[],
  { a, b }: Record<"a" | "b", readonly string[]>,
  context: number,
): DiffSection {
  const [at = 0, to = 0] = [hunks[0]?.at, hunks[0]?.to].map((start = 0) => Math.max(0, start - context));
  const rows: DiffRow[] = [];
  const add = (row: DiffRow): void => {
    rows.push(row);
    if ((row.sign === "-" ? a : b)[row.line - 1]?.endsWith("\n") === false)
      rows.push({ sign: "\\", line: row.line, text: " No newline at end of file" });
  };
  let next = to;
  const addUnchanged = (end: number): void => {
    for (; next < end; next += 1) {
      const text = shortened(unterminated(b[next] ?? ""), [[0, UNCHANGED_MAX]]);
      add({ sign: " ", line: next + 1, text: visible(text) });
    }
  };
  for (const hunk of hunks) {
    addUnchanged(hunk.to);
    for (const row of changedRows([{ ...hunk, was: hunk.was.map(unterminated), now: hunk.now.map(unterminated) }]))
      add(row);
    next += hunk.now.length;
  }
  addUnchanged(Math.min(b.length, next + context));
  const wasCount = rows.filter(({ sign }) => sign === " " || sign === "-").length;
  return { at, to, wasCount, nowCount: next - to, rows };
}

function unterminated(line: string): string {
  return line.endsWith("\n") ? line.slice(0, -1) : line;
}

/** The first `rowsMax` removed and added lines. Each shows about `charactersMax`, and counts the others. */
export function firstRows(hunks: readonly Hunk[], rowsMax: number, charactersMax: number): readonly DiffRow[] {
  const rows: DiffRow[] = [];
  for (const row of changedRows(hunks, charactersMax)) if (rows.push(row) === rowsMax) break;
  return rows;
}

function* changedRows(hunks: readonly Hunk[], charactersMax = Infinity): Generator<DiffRow> {
  for (const hunk of hunks) {
    // The nth long line of one side is compared with the nth of the other, whatever short lines are between them.
    const [longWas = [], longNow = []] = [hunk.was, hunk.now].map((lines) => lines.filter(isLong));
    const pairs: ReturnType<typeof changedRanges>[] = [];
    for (const [sign, side, other, first] of [
      ["-", "was", hunk.now, hunk.at],
      ["+", "now", hunk.was, hunk.to],
    ] as const) {
      const unspaced = new Set(other.map(withoutSpaces));
      let pair = -1;
      for (const [at, line] of hunk[side].entries()) {
        if (isLong(line)) pairs[(pair += 1)] ??= changedRanges(longWas[pair] ?? "", longNow[pair] ?? "");
        const ranges = pairs[pair]?.[side] ?? [];
        // Equal lines differ by their line end.
        const text = visible(shortened(line, ranges.length > 0 ? ranges : [[line.length, line.length]], charactersMax));
        const bare = withoutSpaces(line);
        const isOnlySpace = bare === "" || unspaced.has(bare);
        yield { sign, line: first + at + 1, text: isOnlySpace ? withVisibleSpaces(text) : text };
      }
    }
  }
}

function isLong(line: string): boolean {
  return line.length > WHOLE_LINE_MAX;
}

function withoutSpaces(line: string): string {
  return line.replaceAll(/[ \t]+/g, "");
}

/** Where two lines differ. The nth range of `was` is replaced by the nth of `now`, and either may be empty. */
export function changedRanges(older: string, newer: string): Record<"was" | "now", readonly TextRange[]> {
  const [start, end] = commonEnds(older, newer);
  const [a = [], b = []] = [older, newer].map((line) => line.slice(start, line.length - end).match(WORD) ?? []);
  const [was, now]: [TextRange[], TextRange[]] = [[], []];
  let [x, y, word] = [start, start, 0];
  for (const hunk of listDifference(a, b)) {
    const same = a.slice(word, hunk.at).join("").length;
    const [removed, added] = [hunk.was.join(""), hunk.now.join("")];
    const [head, tail] = commonEnds(removed, added);
    was.push([x + same + head, x + same + removed.length - tail]);
    now.push([y + same + head, y + same + added.length - tail]);
    x += same + removed.length;
    y += same + added.length;
    word = hunk.at + hunk.was.length;
  }
  return { was, now };
}

/** The lengths of the common prefix, and of the common suffix after it. */
function commonEnds(a: string, b: string): readonly [number, number] {
  const max = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < max && a[start] === b[start]) start += 1;
  while (end < max - start && a[a.length - 1 - end] === b[b.length - 1 - end]) end += 1;
  return [start, end];
}

/** A long line with only its `ranges` and their context. Each gap is replaced by its count. */
function shortened(line: string, ranges: readonly TextRange[], charactersMax = Infinity): string {
  if (!isLong(line)) return line;
  let [text, done] = ["", 0];
  for (const [from, to] of ranges) {
    if (text.length >= charactersMax) break;
    const start = Math.max(done, characterStart(line, from - AROUND));
    text += omitted(line.slice(done, start));
    done = Math.max(start, characterStart(line, Math.min(to + AROUND, start + charactersMax - text.length)));
    text += line.slice(start, done);
  }
  return text + omitted(line.slice(done));
}

/** The nearest position up to `at` that does not split a surrogate pair. */
export function characterStart(text: string, at: number): number {
  return (text.codePointAt(at - 1) ?? 0) > 0xffff ? at - 1 : Math.max(0, Math.min(text.length, at));
}

export function characterCount(text: string): number {
  return text.length - (text.match(/[\u{10000}-\u{10FFFF}]/gu)?.length ?? 0);
}

function omitted(text: string): string {
  return text.length < OMITTED_MIN ? text : `[…${characterCount(text)} characters…]`;
}

/** Writes control and invisible characters as `\uXXXX`, and also the backslash of text that looks like such an escape. */
function visible(text: string): string {
  return text.replaceAll(ESCAPED, (found, code: string | undefined) =>
    code === undefined || /[\p{Cc}\p{Cf}\p{Cs}\p{Z}\\]/u.test(String.fromCharCode(Number.parseInt(code, 16)))
      ? escaped(found)
      : found,
  );
}

/** A JSON string without invisible characters. */
export function quotedText(text: string): string {
  return JSON.stringify(text).replaceAll(new RegExp(INVISIBLE, "gu"), escaped);
}

/** Escapes tabs, and a space at the end. */
function withVisibleSpaces(text: string): string {
  return text.replaceAll(/\t| $/g, escaped);
}

function escaped(character: string): string {
  return character.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

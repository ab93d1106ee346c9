// How plans, diffs and the history show a change of a key. A side is a key as the API lists it, or null if it is absent.
import {
  changedRanges,
  characterCount,
  characterStart,
  difference,
  diffSections,
  linesOf,
  plural,
  printable,
  quotedText,
  WHOLE_LINE_MAX,
} from "../../base/index.ts";
import { isColoured, paint } from "../terminal/colours.ts";
import { print, text } from "../terminal/output.ts";
import { hideProgress } from "../terminal/progress.ts";

type Fields = Readonly<Record<string, unknown>>;

export type Side = Fields | null;

const CONTEXT_LINES = 3;
/** A table's cell shows this many characters of a value, of which `CELL_CONTEXT` precede its first change. */
const CELL_MAX = 60;
const CELL_CONTEXT = 20;
const COLOURS = { "-": "red", "+": "green", "\\": "dim" } as const;

/** Prints every change of a key: a short value as one line per side, and any other as a unified diff. */
export function printKeyDiff(key: string, before: Side, after: Side): void {
  const name = quotedText(key) === JSON.stringify(key) ? printable(key) : quotedText(key);
  const sides = [
    { sign: "-", side: before, other: after },
    { sign: "+", side: after, other: before },
  ] as const;
  hideProgress();
  if (fitsOneLine(before) && fitsOneLine(after)) {
    for (const { sign, side, other } of sides)
      if (side !== null) print(paint(COLOURS[sign], `${sign} ${name} ${wholeText(side)}${attributes(side, other)}`));
    return;
  }
  const header = sides.map(({ sign, side, other }) => {
    const content = side === null || textOf(side) !== undefined ? "" : ` ${wholeText(side)}`;
    return paint("bold", `${sign.repeat(3)} ${side === null ? "/dev/null" : name + content + attributes(side, other)}`);
  });
  print([...header, ...hunkLines(textOf(before) ?? "", textOf(after) ?? "")].join("\n"));
}

function fitsOneLine(side: Side): boolean {
  const value = textOf(side) ?? "";
  return value.length <= WHOLE_LINE_MAX && !value.slice(0, -1).includes("\n");
}

function hunkLines(older: string, newer: string): readonly string[] {
  // `paint` asks the system for a terminal at each call.
  const isPlain = !isColoured();
  return diffSections(older, newer, CONTEXT_LINES).flatMap(({ at, to, wasCount, nowCount, rows }) => [
    paint("dim", `@@ -${rangeText(at, wasCount)} +${rangeText(to, nowCount)} @@`),
    ...rows.map(({ sign, text: line }) => (isPlain || sign === " " ? sign + line : paint(COLOURS[sign], sign + line))),
  ]);
}

/** An empty range names the line before it. */
function rangeText(start: number, count: number): string {
  return `${count === 0 ? start : start + 1},${count}`;
}

/** The cell of a version: a short value, or else the part that differs from the version `other`. */
export function versionCell(version: Fields, other: Side): string {
  const change = isShort(version) ? undefined : firstChange(textOf(other), textOf(version));
  if (change === undefined) return valueCell(version) + attributes(version, other);
  return `${change.now === undefined ? `removed ${change.was}` : change.now}${change.rest}${attributes(version, other)}`;
}

/** The cell of a change: both values if they are short, or else the first part that differs. */
export function changeCell(before: Side, after: Side): string {
  const change = isShort(before) && isShort(after) ? undefined : firstChange(textOf(before), textOf(after));
  const [was, now] = change === undefined ? [before, after].map(valueCell) : [change.was, change.now];
  const [old, current] = [attributes(before, after), attributes(after, before)];
  if (change === undefined && textOf(before) !== undefined && textOf(before) === textOf(after))
    return `(same value)${old === current ? "" : `${old} ->${current || " (no TTL)"}`}`;
  const [from, to] = old === current || before === null || after === null ? ["", ""] : [old, current];
  return `${was ?? '""'}${from} -> ${now ?? '""'}${to}${change?.rest ?? ""}`;
}

function isShort(side: Side): boolean {
  return (textOf(side) ?? "").length <= CELL_MAX;
}

/** The cell of a value: its beginning, and the count of the rest. */
export function valueCell(side: Side): string {
  if (side === null) return "(none)";
  const value = textOf(side);
  if (value === undefined || isShort(side)) return wholeText(side);
  const end = characterStart(value, CELL_MAX);
  return `${quotedText(`${value.slice(0, end)}…`)} (${plural(characterCount(value.slice(end)), "more character")})`;
}

interface FirstChange {
  /** Undefined: the line was added. */
  readonly was: string | undefined;
  /** Undefined: the line was removed. */
  readonly now: string | undefined;
  /** Its place, and the count of further changes. */
  readonly rest: string;
}

/** Undefined: the values are equal, or one is no text. */
function firstChange(older: string | undefined, newer: string | undefined): FirstChange | undefined {
  if (older === undefined || newer === undefined) return undefined;
  const hunks = difference(older, newer);
  const [hunk] = hunks;
  if (hunk === undefined) return undefined;
  const lineEnd = hunk.was.length === 0 || hunk.now.length === 0 ? "\n" : "";
  const [was, now] = [hunk.was[0]?.concat(lineEnd), hunk.now[0]?.concat(lineEnd)];
  const ranges = changedRanges(was ?? "", now ?? "");
  const start = Math.max(0, (ranges.now[0]?.[0] ?? 0) - CELL_CONTEXT);
  const end = start + CELL_MAX;
  const excerpt = (line: string): string => {
    const part = line.slice(characterStart(line, start), characterStart(line, end));
    return quotedText(`${start > 0 ? "…" : ""}${part}${end < line.length ? "…" : ""}`);
  };
  const moreParts = ranges.now.filter(([, to], at) => Math.max(to, ranges.was[at]?.[1] ?? 0) > end).length;
  const moreLines = linesOf(hunks) - 1;
  const notes = [
    ...(older.includes("\n") || newer.includes("\n") ? [`line ${hunk.to + 1}`] : []),
    ...(moreParts > 0 ? [`${plural(moreParts, "more change")} in this line`] : []),
    ...(moreLines > 0 ? [plural(moreLines, "more changed line")] : []),
  ];
  const [old, current] = [was, now].map((line) => (line === undefined ? undefined : excerpt(line)));
  return { was: old, now: current, rest: notes.length === 0 ? "" : ` (${notes.join(", ")})` };
}

function textOf(side: Side): string | undefined {
  return typeof side?.["value"] === "string" && side["erased"] !== true ? side["value"] : undefined;
}

/** A long binary value is identified by its size and hash. */
function wholeText(side: Fields): string {
  if (side["erased"] === true) return side["dropped"] === true ? "(dropped)" : "(erased)";
  const [value, base64] = [textOf(side), String(side["value_base64"])];
  if (value !== undefined) return quotedText(value);
  if (base64.length <= CELL_MAX) return `base64 ${base64}`;
  const bytes = Buffer.from(base64, "base64");
  return `(binary, ${bytes.length} bytes, SHA-256 ${Bun.SHA256.hash(bytes, "hex").slice(0, 16)})`;
}

/** The TTL of a side, and whatever else but its value differs from the other side. */
function attributes(side: Side, other: Side): string {
  if (side === null || side["erased"] === true) return "";
  const differs = (name: string, unset: string): boolean =>
    other?.["erased"] !== true && text(side[name] ?? unset) !== text(other?.[name] ?? unset);
  const notes = [
    ...(differs("flags", "0") ? [`flags ${text(side["flags"] ?? 0)}`] : []),
    ...(other !== null && differs("session", "") ? [`locked by ${text(side["session"] ?? "no session")}`] : []),
    ...(other !== null && differs("leased", "") ? [side["leased"] === true ? "leased" : "not leased"] : []),
    ...(typeof side["ttl"] === "string" ? [`TTL ${side["ttl"]}`] : []),
  ];
  return notes.length === 0 ? "" : printable(` (${notes.join(", ")})`);
}

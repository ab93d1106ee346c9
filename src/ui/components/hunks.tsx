import type { JSX } from "preact";
import { changedPart, type Hunk } from "../../base/line-diff.ts";

/** More lines would slow down each keystroke. */
const LINES_MAX = 200;

/** Removed and added lines with their numbers. The colour shows whose change it is. */
export function Hunks({
  of: hunks,
  whose,
}: {
  readonly of: readonly Hunk[];
  readonly whose: "mine" | "theirs";
}): JSX.Element {
  const lines = hunks.flatMap(({ at, to, was, now }) => [
    ...was.map((text, position) => ({ sign: "−", line: at + position + 1, text: changedPart(text, now[position]) })),
    ...now.map((text, position) => ({ sign: "+", line: to + position + 1, text: changedPart(text, was[position]) })),
  ]);
  const shown = lines.slice(0, LINES_MAX);
  const indent = indentOf(shown.map(({ text }) => text));
  return (
    <div class={`hunks ${whose}`}>
      {shown.map(({ sign, line, text }) => (
        <div key={`${sign}${line}`} class={sign === "+" ? "now" : "was"}>
          <span>{line}</span>
          <span>{sign}</span>
          {text.slice(indent)}
        </div>
      ))}
      {lines.length > LINES_MAX && <p class="muted">{lines.length - LINES_MAX} more lines</p>}
    </div>
  );
}

/** The common indentation, which is not shown. */
function indentOf(texts: readonly string[]): number {
  const widths = texts.filter((text) => text.trim() !== "").map((text) => text.length - text.trimStart().length);
  return widths.length === 0 ? 0 : Math.min(...widths);
}

/** How many lines differ: a changed line counts once. */
export function linesOf(hunks: readonly Hunk[]): number {
  return hunks.reduce((sum, { was, now }) => sum + Math.max(was.length, now.length), 0);
}

import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { firstRows } from "../../base/diff-rows.ts";
import type { Hunk } from "../../base/line-diff.ts";

/** More lines would slow down each keystroke. */
const LINES_MAX = 200;
const CHARACTERS_MAX = 2000;

/** Removed and added lines with their numbers. The colour shows whose change it is. */
export function Hunks({
  of: hunks,
  whose,
}: {
  readonly of: readonly Hunk[];
  readonly whose: "mine" | "theirs";
}): JSX.Element {
  const count = hunks.reduce((sum, { was, now }) => sum + was.length + now.length, 0);
  const shown = useMemo(() => firstRows(hunks, LINES_MAX, CHARACTERS_MAX), [hunks]);
  const indent = indentOf(shown.map(({ text }) => text));
  return (
    <div class={`hunks ${whose}`}>
      {shown.map(({ sign, line, text }) => (
        <div key={`${sign}${line}`} class={sign === "+" ? "now" : "was"}>
          <span>{line}</span>
          <span>{sign === "-" ? "−" : sign}</span>
          {text.slice(indent)}
        </div>
      ))}
      {count > LINES_MAX && <p class="muted">{count - LINES_MAX} more lines</p>}
    </div>
  );
}

/** The common indentation, which is not shown. */
function indentOf(texts: readonly string[]): number {
  const widths = texts.filter((text) => text.trim() !== "").map((text) => text.length - text.trimStart().length);
  return widths.length === 0 ? 0 : Math.min(...widths);
}

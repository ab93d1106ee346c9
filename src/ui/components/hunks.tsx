import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { firstRows } from "../../base/diff-rows.ts";
import type { Hunk } from "../../base/line-diff.ts";
import { changedWordsOfRows } from "../text/changed-words.ts";
import { Marked } from "./marked.tsx";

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
  const parts = useMemo(() => {
    const indent = indentOf(shown.map(({ text }) => text));
    return changedWordsOfRows(shown.map(({ sign, text }) => ({ sign, text: text.slice(indent) })));
  }, [shown]);
  return (
    <div class={`hunks ${whose}`}>
      {shown.map(({ sign, line }, position) => (
        <div key={`${sign}${line}`} class={sign === "+" ? "now" : "was"}>
          <span>{line}</span>
          <span>{sign === "-" ? "−" : sign}</span>
          <Marked of={parts[position]} />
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

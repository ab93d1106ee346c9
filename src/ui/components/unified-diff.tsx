import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { diffSections, terminatedLines, type DiffRow } from "../../base/diff-rows.ts";
import { changedWordsOfRows } from "../text/changed-words.ts";
import { Marked } from "./marked.tsx";

/** Lines of context around a change. */
const AROUND = 2;

/** A unified diff. Long unchanged parts are collapsed. */
export function UnifiedDiff({ was, now }: { readonly was: string; readonly now: string }): JSX.Element {
  const rows: (DiffRow | number)[] = [];
  let done = 0;
  for (const section of diffSections(was, now, AROUND)) {
    if (section.to > done) rows.push(section.to - done);
    for (const row of section.rows) rows.push(row);
    done = section.to + section.nowCount;
  }
  const rest = terminatedLines(now).length - done;
  if (rest > 0) rows.push(rest);
  // Most values have no final newline, which matters only if it changes.
  const hasRemarks = was.endsWith("\n") !== now.endsWith("\n");
  const parts = changedWordsOfRows(rows.map((row) => (typeof row === "number" ? { sign: " ", text: "" } : row)));
  return (
    <div class="diff">
      {rows.map((row, position) =>
        typeof row === "number" ? (
          <p key={position}>{plural(row, "unchanged line")}</p>
        ) : row.sign === "\\" ? (
          hasRemarks && <p key={position}>No final newline</p>
        ) : (
          <div key={position} class={row.sign === "+" ? "now" : row.sign === "-" ? "was" : ""}>
            <span>{row.sign === "-" ? "" : row.line}</span>
            <span>{row.sign === "-" ? "−" : row.sign.trim()}</span>
            <Marked of={parts[position]} />
          </div>
        ),
      )}
    </div>
  );
}

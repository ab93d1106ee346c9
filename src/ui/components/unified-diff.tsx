import type { JSX } from "preact";
import { difference } from "../../base/line-diff.ts";
import { plural } from "../text/numbers.tsx";

/** Lines of context around a change. */
const AROUND = 2;

interface Row {
  readonly sign: "" | "−" | "+";
  readonly line: number;
  readonly text: string;
}

/** A unified diff. Long unchanged parts are collapsed. */
export function UnifiedDiff({ was, now }: { readonly was: string; readonly now: string }): JSX.Element {
  const lines = now.split("\n");
  const rows: (Row | number)[] = [];
  const same = (from: number, to: number): void => {
    for (let at = from; at < to; at += 1) rows.push({ sign: "", line: at + 1, text: lines[at] ?? "" });
  };
  let done = 0;
  const fold = (end: number, isLast: boolean): void => {
    const from = done === 0 ? 0 : Math.min(done + AROUND, end);
    const until = isLast ? end : Math.max(from, end - AROUND);
    same(done, from);
    if (until > from) rows.push(until - from);
    same(until, end);
  };
  for (const hunk of difference(was, now)) {
    fold(hunk.to, false);
    rows.push(...hunk.was.map((text): Row => ({ sign: "−", line: 0, text })));
    rows.push(...hunk.now.map((text, at): Row => ({ sign: "+", line: hunk.to + at + 1, text })));
    done = hunk.to + hunk.now.length;
  }
  fold(lines.length, true);
  return (
    <div class="diff">
      {rows.map((row, position) =>
        typeof row === "number" ? (
          <p key={position}>{plural(row, "unchanged line")}</p>
        ) : (
          <div key={position} class={row.sign === "+" ? "now" : row.sign === "−" ? "was" : ""}>
            <span>{row.line || ""}</span>
            <span>{row.sign}</span>
            {row.text}
          </div>
        ),
      )}
    </div>
  );
}

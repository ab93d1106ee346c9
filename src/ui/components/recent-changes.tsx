import type { JSX } from "preact";
import type { RecentChange } from "../api/cluster.ts";
import { to } from "../router.ts";
import { changedWordsOfRows } from "../text/changed-words.ts";
import { plural } from "../text/numbers.tsx";
import { changeTime, duration, timeOfDay } from "../text/times.tsx";
import { ChangeSummary, KeyLink, useRevert } from "./key-change.tsx";
import { Marked } from "./marked.tsx";
import { Secret } from "./secret.tsx";

/** The server looks this far back from the start of an outage. */
const BEFORE_MS = 30 * 60_000;
/** Further new keys are collapsed, so that an import does not fill the page. */
const CREATIONS_MAX = 5;

interface RecentChangesOptions {
  readonly title: string;
  readonly changes: readonly RecentChange[];
  /** The start of the outage. Null: there is none, or it is unknown. */
  readonly since: string | null;
  /** The server omitted some changes. */
  readonly isTruncated?: boolean;
}

/** Changes of keys with their diffs, edits first. All but the likely causes are collapsed. */
export function RecentChanges({ title, changes, since, isTruncated }: RecentChangesOptions): JSX.Element | null {
  if (changes.length === 0) return null;
  const suspects = changes.filter(({ is_suspect: isSuspect, service }) => isSuspect ?? service !== "");
  const edits = suspects.filter(({ was }) => was !== null);
  const creations = suspects.filter(({ key }) => !edits.some((edit) => edit.key === key));
  const shown = [...edits, ...creations.slice(0, CREATIONS_MAX)];
  const others = changes.filter((change) => !shown.includes(change));
  const rows = (some: readonly RecentChange[]): JSX.Element[] =>
    some.map((change) => <ChangeRow key={`${change.index} ${change.key}`} change={change} since={since} />);
  const count = `${others.length}${isTruncated === true ? "+" : ""}`;
  const more = isTruncated === true && since !== null && (
    <p>
      There are more.{" "}
      <a href={to("history", { every: "1", since: new Date(Date.parse(since) - BEFORE_MS).toISOString() })}>
        Show all changes
      </a>
    </p>
  );
  return (
    <div class="changes">
      {shown.length > 0 && <h3>{title}</h3>}
      {rows(shown)}
      {others.length > 0 && (
        <details>
          <summary>
            {shown.length > 0 ? `${count} other change${count === "1" ? "" : "s"}` : `${title}: ${count}`}
          </summary>
          {rows(others)}
          {more}
        </details>
      )}
      {others.length === 0 && more}
    </div>
  );
}

function ChangeRow({ change, since }: { readonly change: RecentChange; readonly since: string | null }): JSX.Element {
  const { key, time, author: by, diff, is_latest: isLatest } = change;
  const { button, dialog } = useRevert(change);
  const earlyMs = since === null || time === null ? -1 : Date.parse(since) - Date.parse(time);
  return (
    <div class="change-row">
      <div>
        <KeyLink name={key} /> {diff === undefined && <ChangeSummary name={key} of={change} />}
        <small>
          {changeTime(change, timeOfDay)}
          {earlyMs >= 0 && `, ${duration(earlyMs)} before`}
          {by !== "" && `, by ${by}`}
          {!isLatest && ". Changed again since"}
        </small>
      </div>
      {isLatest && button}
      {diff !== undefined && <Diff change={change} lines={diff} />}
      {dialog}
    </div>
  );
}

function Diff({ change, lines }: { readonly change: RecentChange; readonly lines: readonly string[] }): JSX.Element {
  const parts = changedWordsOfRows(lines.map((line) => ({ sign: line.charAt(0), text: line.slice(1) })));
  // The whole diff is hidden, as a secret may continue on the lines below its name.
  return (
    <div class="hunks theirs unnumbered">
      <Secret name={change.key} texts={lines.map((line) => line.slice(1))}>
        {lines.map((line, position) => (
          <div key={position} class={line.startsWith("+") ? "now" : "was"}>
            <span>{line.startsWith("+") ? "+" : "−"}</span>
            <Marked of={parts[position]} />
          </div>
        ))}
      </Secret>
      {change.diff_omitted > 0 && (
        <p>
          <a href={to("key", { name: change.key })}>{plural(change.diff_omitted, "more line")}</a>
        </p>
      )}
    </div>
  );
}

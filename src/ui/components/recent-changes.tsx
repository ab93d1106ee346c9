import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { changedKeys, environmentsInTurn, hasUndo, type ChangedKey } from "../../base/changed-keys.ts";
import { authorOf, type RecentChange } from "../api/cluster.ts";
import { to } from "../router.ts";
import { changedWordsOfRows } from "../text/changed-words.ts";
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
  readonly isTruncated?: boolean | undefined;
  /** The changes followed the start of the outage, so none is its cause, and none gets an undo. */
  readonly isDuring?: boolean;
}

/** One row for each changed key. All but the likely causes are collapsed. */
export function RecentChanges({ title, changes, ...list }: RecentChangesOptions): JSX.Element | null {
  if (changes.length === 0) return null;
  const { since, isTruncated = false } = list;
  const keys = changedKeys(changes).toSorted((a, b) => rankOf(b) - rankOf(a));
  const suspects = environmentsInTurn(
    keys.filter(({ last }) => last.is_suspect === true),
    ({ last }) => last.key,
  );
  const creations = suspects.filter(({ isEdited }) => !isEdited).slice(0, CREATIONS_MAX);
  const shown = suspects.filter((changed) => changed.isEdited || creations.includes(changed));
  const others = keys.filter((changed) => !shown.includes(changed));
  const rows = (some: readonly ChangedKey<RecentChange>[]): JSX.Element[] =>
    some.map((changed) => <KeyRow key={`${changed.last.index} ${changed.last.key}`} changed={changed} {...list} />);
  const count = `${others.length}${isTruncated ? "+" : ""}`;
  const noun = count === "1" ? "key" : "keys";
  const more = isTruncated && since !== null && (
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
          <summary>{shown.length > 0 ? `${count} other ${noun}` : `${title}: ${count} ${noun}`}</summary>
          {rows(others)}
          {more}
        </details>
      )}
      {others.length === 0 && more}
    </div>
  );
}

/** Edits come before creations. Among each, a key that changed once comes before those that a program may keep rewriting. */
function rankOf({ isEdited, count }: ChangedKey<RecentChange>): number {
  return 2 * Number(isEdited) + Number(count === 1);
}

interface KeyRowOptions extends Omit<RecentChangesOptions, "title" | "changes"> {
  readonly changed: ChangedKey<RecentChange>;
}

/** A key's last change, and the number of its earlier ones. */
function KeyRow({ changed, since, isTruncated = false, isDuring = false }: KeyRowOptions): JSX.Element {
  const { last: change, count } = changed;
  const { key, time, diff, is_latest: isLatest } = change;
  const by = authorOf(change);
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
          {count > 1 && ". "}
          {count > 1 && (
            <a class="link" href={to("key", { name: key })}>
              {isTruncated && "At least "}
              {plural(count - 1, "earlier change")}
            </a>
          )}
          {!isLatest && ". Changed again since"}
        </small>
      </div>
      {!isDuring && hasUndo(changed) && button}
      {!isDuring && !hasUndo(changed) && (
        <a class="link" href={to("key", { name: key })} aria-label={`Versions of ${key}`}>
          Versions
        </a>
      )}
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
      {(change.diff_omitted ?? 0) > 0 && (
        <p>
          <a href={to("key", { name: change.key })}>{plural(change.diff_omitted ?? 0, "more line")}</a>
        </p>
      )}
    </div>
  );
}

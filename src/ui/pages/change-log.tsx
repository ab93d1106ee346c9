import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { authorOf } from "../api/cluster.ts";
import { readChangeLog, type LoggedChange, type ChangeLogQuery } from "../api/history.ts";
import { ChangeSummary, KeyLink } from "../components/key-change.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { changeIndexOf } from "../state/poll.ts";
import { errorMessage } from "../api/request.ts";
import { changeTime, exactTime, timeOfDay } from "../text/times.tsx";

const KINDS = "kv services sessions acl";

/** Changes without a gap, newest first. */
interface Stretch {
  readonly rows: readonly LoggedChange[];
  /** It has all changes up to this index at least. */
  readonly top: number;
  /** It lacks those up to this index. Undefined: it reaches the start of the range. */
  readonly next: number | undefined;
}

/** The newest page, continued with the rows that were loaded before. Those are dropped if there is a gap between them. */
function joined(newest: Stretch, older: Stretch | undefined): Stretch {
  const { next } = newest;
  if (older === undefined || next === undefined || next > older.top || next < (older.next ?? 0)) return newest;
  const rest = older.rows.filter(({ modify_index: index }) => index <= next);
  return { ...newest, rows: [...newest.rows, ...rest], next: older.next };
}

/** All changes in the selected time range, newest first. Mount it anew for another query. */
export function ChangeLog(query: ChangeLogQuery): JSX.Element {
  const { data, error } = useLive({
    name: `every ${JSON.stringify(query)}`,
    kind: query.until === undefined ? KINDS : "past",
    isCostly: true,
    load: async (abort): Promise<Stretch> => {
      const known = Math.floor(changeIndexOf(KINDS));
      const { changes, next } = await readChangeLog(query, abort);
      return { rows: changes, top: Math.max(known, changes[0]?.modify_index ?? 0), next };
    },
  });
  // Once older changes are loaded, it also keeps those that new ones push off the newest page.
  const kept = useRef<Stretch | undefined>(undefined);
  const [, setPageCount] = useState(1);
  const [failure, setFailure] = useState("");
  if (data === undefined) return <Placeholder error={error} />;
  const shown = joined(data, kept.current);
  kept.current &&= shown;
  const { rows, next } = shown;
  const more = async (): Promise<void> => {
    kept.current = shown;
    try {
      const page = await readChangeLog({ ...query, until: String(next) }, new AbortController().signal);
      const latest = kept.current;
      // A second click, or many new changes, may have moved the end of the list.
      if (latest.next === next) kept.current = { ...latest, rows: [...latest.rows, ...page.changes], next: page.next };
      setPageCount((count) => count + 1);
      setFailure("");
    } catch (cause) {
      setFailure(errorMessage(cause));
    }
  };
  if (rows.length === 0 && failure === "")
    return <NoChange onMore={next === undefined ? undefined : () => void more()} />;
  return (
    <>
      <table>
        <thead>
          <tr>
            <th class="w-8">Time</th>
            <th class="w-6 medium">Event</th>
            <th>Name</th>
            <th class="w-18 medium">Change</th>
            <th class="w-8 right medium">By</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((change, position) => (
            <ChangeRow key={`${change.modify_index} ${position}`} change={change} />
          ))}
        </tbody>
      </table>
      {next !== undefined && (
        <div class="bar">
          <button type="button" onClick={() => void more()}>
            Load older changes
          </button>
        </div>
      )}
      {failure !== "" && (
        <p class="red" role="alert">
          {failure}.
        </p>
      )}
    </>
  );
}

function ChangeRow({ change }: { readonly change: LoggedChange }): JSX.Element {
  const [{ of }, by] = [change, authorOf(change)];
  const kind = change.kind === "back" ? "maintenance ended" : change.kind;
  const what = of === "keys" ? <ChangeSummary name={change.name} of={change} /> : <Text change={change} />;
  return (
    <tr>
      <td class="muted nowrap with-icon" title={change.time === null ? undefined : exactTime(Date.parse(change.time))}>
        <StatusIcon of={kind} />
        {changeTime(change, timeOfDay)}
      </td>
      <td class="medium">{kind}</td>
      <td>
        <Name change={change} />
        <span class="narrow-detail">
          {kind} {what}
          {by !== "" && `, ${by}`}
        </span>
      </td>
      <td class="medium">{what}</td>
      <td class="right muted medium">{by}</td>
    </tr>
  );
}

function Name({ change: { of, name, instance = "" } }: { readonly change: LoggedChange }): JSX.Element {
  if (of === "keys") return <KeyLink name={name} />;
  if (of !== "services") return <bdi>{name}</bdi>;
  return (
    <a href={to("service", { name })} data-row>
      {instance === "" ? name : instance}
    </a>
  );
}

function Text({ change: { was = null, now = null, text, of } }: { readonly change: LoggedChange }): JSX.Element {
  if (was !== null || now !== null) {
    return (
      <>
        <span class="muted">{was === "" ? "none" : was} → </span>
        {now === "" ? "none" : now}
      </>
    );
  }
  return <span class="muted">{of === "cluster" ? "" : text}</span>;
}

/** `onMore` is missing if the whole range was searched. */
function NoChange({ onMore }: { readonly onMore: (() => void) | undefined }): JSX.Element {
  return (
    <EmptyState
      title={onMore === undefined ? "No matching changes in this time range" : "No matches among the recent changes"}
    >
      <div class="actions">
        {onMore !== undefined && (
          <button type="button" onClick={onMore}>
            Search older changes
          </button>
        )}
        <button type="button" onClick={() => updateQuery({ q: "", status: "" })}>
          Clear filters
        </button>
      </div>
    </EmptyState>
  );
}

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { authorOf } from "../api/cluster.ts";
import { readChangeLog, type LoggedChange, type ChangeLogQuery } from "../api/history.ts";
import { ChangeSummary, KeyLink } from "../components/key-change.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { errorMessage } from "../api/request.ts";
import { changeTime, exactTime, timeOfDay } from "../text/times.tsx";

/** All changes in the selected time range, newest first. */
export function ChangeLog(query: ChangeLogQuery): JSX.Element {
  const name = `every ${JSON.stringify(query)}`;
  const { data, error } = useLive({
    name,
    kind: query.until === undefined ? "kv" : "past",
    load: async (abort) => readChangeLog(query, abort),
  });
  const [older, setOlder] = useState<
    { readonly rows: readonly LoggedChange[]; readonly next: number | null } | undefined
  >();
  const [failure, setFailure] = useState("");
  useEffect(() => setOlder(undefined), [name]);
  if (data === undefined) return <Placeholder error={error} />;
  const next = older === undefined ? (data.next ?? null) : older.next;
  const rows = [...data.changes, ...(older?.rows ?? [])];
  const more = async (): Promise<void> => {
    try {
      const page = await readChangeLog({ ...query, until: String(next) }, new AbortController().signal);
      setOlder({ rows: [...(older?.rows ?? []), ...page.changes], next: page.next ?? null });
    } catch (cause) {
      setFailure(errorMessage(cause));
    }
  };
  if (rows.length === 0) return <NoChange onMore={next === null ? undefined : () => void more()} />;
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
      {next !== null && (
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

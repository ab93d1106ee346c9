import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { readEvery, type EveryChange, type EveryQuery } from "../api/history.ts";
import { Delta, KeyLink } from "../components/key-change.tsx";
import { Mark } from "../components/mark.tsx";
import { None, Waiting } from "../components/none.tsx";
import { refine, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { messageOf } from "../text/message.ts";
import { changeTime, timeOfDay } from "../text/times.tsx";

/** Each change in the chosen time, newest first. */
export function EveryChangeList(query: EveryQuery): JSX.Element {
  const name = `every ${JSON.stringify(query)}`;
  const { data, problem } = useLive({
    name,
    kind: query.until === undefined ? "kv" : "past",
    load: async (left) => readEvery(query, left),
  });
  const [older, setOlder] = useState<
    { readonly rows: readonly EveryChange[]; readonly next: number | null } | undefined
  >();
  const [failure, setFailure] = useState("");
  useEffect(() => setOlder(undefined), [name]);
  if (data === undefined) return <Waiting problem={problem} />;
  const next = older === undefined ? data.next : older.next;
  const rows = [...data.changes, ...(older?.rows ?? [])];
  const more = async (): Promise<void> => {
    try {
      const page = await readEvery({ ...query, until: String(next) }, new AbortController().signal);
      setOlder({ rows: [...(older?.rows ?? []), ...page.changes], next: page.next });
    } catch (cause) {
      setFailure(messageOf(cause));
    }
  };
  if (rows.length === 0) return <NoChange onMore={next === null ? undefined : () => void more()} />;
  return (
    <>
      <table>
        <thead>
          <tr>
            <th class="w-8">Time</th>
            <th class="w-6 medium">What</th>
            <th>Name</th>
            <th class="w-18 medium">Change</th>
            <th class="w-8 right medium">By</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((change, place) => (
            <ChangeRow key={`${change.modify_index} ${place}`} change={change} />
          ))}
        </tbody>
      </table>
      {next !== null && (
        <div class="bar">
          <button type="button" onClick={() => void more()}>
            Show older ones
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

function ChangeRow({ change }: { readonly change: EveryChange }): JSX.Element {
  const { of, kind, by_name: by } = change;
  const what = of === "keys" ? <Delta of={change} /> : <Text change={change} />;
  return (
    <tr>
      <td class="soft nowrap hung">
        <Mark of={kind} />
        {changeTime(change, timeOfDay)}
      </td>
      <td class="medium">{kind}</td>
      <td>
        <Name change={change} />
        <span class="below">
          {kind} {what}
          {by !== "" && `, ${by}`}
        </span>
      </td>
      <td class="medium">{what}</td>
      <td class="right soft medium">{by}</td>
    </tr>
  );
}

function Name({ change: { of, name, instance } }: { readonly change: EveryChange }): JSX.Element {
  if (of === "keys") return <KeyLink name={name} />;
  if (of !== "services") return <bdi>{name}</bdi>;
  return (
    <a href={to("service", { name })} data-row>
      {instance === "" ? name : instance}
    </a>
  );
}

function Text({ change: { was, now, text, of } }: { readonly change: EveryChange }): JSX.Element {
  if (was !== null || now !== null) {
    return (
      <>
        <span class="soft">{was === "" ? "none" : was} → </span>
        {now === "" ? "none" : now}
      </>
    );
  }
  return <span class="soft">{of === "cluster" ? "" : text}</span>;
}

/** `onMore`: missing if all was searched. */
function NoChange({ onMore }: { readonly onMore: (() => void) | undefined }): JSX.Element {
  return (
    <None
      title={
        onMore === undefined ? "Nothing like this changed in this time" : "Nothing yet. Older changes are not searched"
      }
    >
      <div class="acts">
        {onMore !== undefined && (
          <button type="button" onClick={onMore}>
            Search older ones
          </button>
        )}
        <button type="button" onClick={() => refine({ q: "", status: "" })}>
          Show all changes
        </button>
      </div>
    </None>
  );
}

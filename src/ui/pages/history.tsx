import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { KeyChange } from "../api/cluster.ts";
import { readDifferences, readOtherDifferences, type OtherDifference, type TimeRange } from "../api/history.ts";
import { groupOutages, readOutages } from "../api/outages.ts";
import { FilterBar } from "../components/filter-bar.tsx";
import { ChangeSummary, KeyLink, useRevert } from "../components/key-change.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { OutageItem } from "../components/outages.tsx";
import { width } from "../components/virtual-list.ts";
import { query, updateQuery, to } from "../router.ts";
import { useLive, throttledIndexOf } from "../state/live.ts";
import { useDebounced } from "../state/debounce.ts";
import { plural } from "../text/numbers.tsx";
import { changeTime, Time, when } from "../text/times.tsx";
import { ChangeLog } from "./change-log.tsx";
import { TimeRangePicker, timeRangeOf } from "./time-range.tsx";
import { RevertPrefix } from "./revert-prefix.tsx";

const KINDS = ["keys", "services", "machines", "access", "cluster"] as const;

/** What differs between two moments, who changed it, and the way back. */
export function History(): JSX.Element {
  const { since, until, from } = timeRangeOf();
  const filter = useDebounced(query.value.get("q") ?? "");
  const isEvery = query.value.get("every") !== null;
  const kind = query.value.get("status") ?? "";
  return (
    <>
      <div class="head">
        <h1>History</h1>
        <div class="actions">
          <a class="button" href={to("backups")}>
            Backups
          </a>
        </div>
      </div>
      <TimeRangePicker />
      <FilterBar
        label="Filter changes"
        placeholder={isEvery ? "Name, person or text" : "Folder, such as config/"}
        options={
          isEvery
            ? [
                { value: "", label: "All" },
                ...KINDS.map((one) => ({ value: one, label: one[0]?.toUpperCase() + one.slice(1) })),
              ]
            : []
        }
      >
        <button type="button" class="text-button" onClick={() => updateQuery({ every: isEvery ? "" : "1", status: "" })}>
          {isEvery ? "Only what differs" : "Every change"}
        </button>
      </FilterBar>
      {["", "services"].includes(kind) && filter === "" && <Outages since={since} until={until} />}
      <section>
        {isEvery ? (
          <ChangeLog since={since} until={until} kind={kind === "" ? "all" : kind} filter={filter} />
        ) : (
          <Different since={since} until={until} prefix={filter} from={from} />
        )}
      </section>
    </>
  );
}

/** Times in which services were down or hurt, whatever differs by now. */
function Outages(span: TimeRange): JSX.Element | null {
  const { data } = useLive({
    name: `outages ${span.since} ${span.until ?? ""}`,
    kind: span.until === undefined ? "slow services" : "past",
    load: async (left) => readOutages(span, left),
  });
  if (data === undefined || data.outages.length === 0) return null;
  return (
    <section>
      <header>
        <h2>Outages</h2>
        {!data.is_complete && <span class="muted">Earlier ones are left out</span>}
      </header>
      <ul class="items">
        {groupOutages(data.outages).map((group) => (
          <OutageItem key={`${group.cause.name} ${group.from}`} of={group} />
        ))}
      </ul>
    </section>
  );
}

interface Read {
  readonly rows: readonly KeyChange[];
  readonly since: number;
  readonly until: number;
  readonly isWhole: boolean;
  readonly error?: Error;
}

const ROWS_MAX = 2000;

/** Reads page after page, so that the first rows are there at once. */
function useDifferences({ since, until, prefix }: TimeRange & { readonly prefix: string }): Read | undefined {
  const [read, setRead] = useState<Read | undefined>(undefined);
  const changed = until === undefined ? throttledIndexOf("slow kv") : 0;
  useEffect(() => {
    const left = new AbortController();
    const go = async (): Promise<void> => {
      const rows: KeyChange[] = [];
      for (let from: string | undefined; from !== "" && rows.length < ROWS_MAX;) {
        const page = await readDifferences({ since, until, prefix, from }, left.signal);
        rows.push(...page.differences);
        from = page.next;
        setRead({ rows: [...rows], since: page.since, until: page.until, isWhole: from === "" });
      }
    };
    go().catch((cause: unknown) => {
      if (left.signal.aborted) return;
      const error = cause instanceof Error ? cause : new Error(String(cause));
      setRead((old) => ({ rows: [], since: 0, until: 0, isWhole: false, ...old, error }));
    });
    return () => left.abort();
  }, [since, until, prefix, changed]);
  return read;
}

function Different(options: TimeRange & { readonly prefix: string; readonly from: number }): JSX.Element {
  const { since, until, prefix, from } = options;
  const read = useDifferences(options);
  const { data: others } = useLive({
    name: `others ${since} ${until ?? ""}`,
    kind: until === undefined ? "slow services" : "past",
    load: async (left) => readOtherDifferences({ since, until }, left),
  });
  if (read === undefined) return <Placeholder error={undefined} />;
  const { rows, error, isWhole } = read;
  if (error !== undefined) return <Placeholder error={error} />;
  const shown = prefix === "" ? (others ?? []) : [];
  const count = rows.length > 1 && isWhole ? rows.length : 0;
  return (
    <>
      {rows.length === 0 && shown.length === 0 && isWhole ? (
        <EmptyState title="Nothing differs">
          <p>What changed in this time has come back since, or nothing did.</p>
        </EmptyState>
      ) : (
        <DifferentKeys read={read} from={from} />
      )}
      <RevertPrefix key={`${prefix} ${since}`} {...{ prefix, from, count }} since={read.since} until={read.until} />
      {shown.length > 0 && <OtherTable rows={shown} />}
    </>
  );
}

function DifferentKeys({ read, from }: { readonly read: Read; readonly from: number }): JSX.Element {
  const { rows, isWhole } = read;
  return (
    <>
      <header>
        <h2>
          {rows.length === 0
            ? "No key differs"
            : `${plural(rows.length, "key")} ${rows.length === 1 ? "differs" : "differ"}`}
          {isWhole ? "" : " so far"}
        </h2>
        {!isWhole && (
          <span class="muted">{rows.length < ROWS_MAX ? "Reading" : "The rest is left out: name a folder"}</span>
        )}
      </header>
      {rows.length > 0 && <KeyTable read={read} from={from} />}
    </>
  );
}

function KeyTable({ read: { rows, since }, from }: { readonly read: Read; readonly from: number }): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          <th>Key</th>
          <th class="w-18 medium">Since {when(from)}</th>
          <th class="w-5 right medium">Changed</th>
          <th class="w-6 right wide">By</th>
          <th class="w-9">
            <span class="sr-only">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {rows.map((change) => (
          <DifferentRow key={change.key} change={change} moment={since} />
        ))}
      </tbody>
    </table>
  );
}

function OtherTable({ rows }: { readonly rows: readonly OtherDifference[] }): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          <th>Service or machine</th>
          <th class="w-18">Was</th>
          <th class="w-18">Is</th>
        </tr>
      </thead>
      <tbody>
        {rows.map(({ of, name, was, now }) => (
          <tr key={`${name} ${was}`}>
            <th>
              <a href={to(of === "services" ? "service" : "machine", { name })}>{name}</a>
            </th>
            <td class="muted">{was}</td>
            <td>{now}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const COLUMNS = { wide: 5, medium: 4, narrow: 2 } as const;

function DifferentRow({ change, moment }: { readonly change: KeyChange; readonly moment: number }): JSX.Element {
  const { button, question } = useRevert(change, { to: moment });
  const { key, time, by_name: by } = change;
  return (
    <>
      <tr>
        <td>
          <KeyLink name={key} />
          <span class="narrow-detail">
            <ChangeSummary of={change} />
            {by !== "" && `, ${by}`}
          </span>
        </td>
        <td class="medium">
          <ChangeSummary of={change} />
        </td>
        <td class="right muted medium">{time === null ? changeTime(change) : <Time of={Date.parse(time)} />}</td>
        <td class="right muted wide">{by}</td>
        <td class="right">{button}</td>
      </tr>
      {question !== null && (
        <tr class="attached">
          <td colSpan={COLUMNS[width.value]}>{question}</td>
        </tr>
      )}
    </>
  );
}

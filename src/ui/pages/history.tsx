import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { authorOf, type KeyChange } from "../api/cluster.ts";
import {
  readDifferences,
  readOtherDifferences,
  type OtherDifference,
  type TimeRange,
  presenceText,
} from "../api/history.ts";
import { readOutages } from "../api/outages.ts";
import { FilterBar } from "../components/filter-bar.tsx";
import { ChangeSummary, KeyLink, useRevert } from "../components/key-change.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { NoLeaderItem, OutageItem, outageKey, ServerOutageItem } from "../components/outages.tsx";
import { width } from "../components/virtual-list.ts";
import { query, updateQuery, to } from "../router.ts";
import { useLive, throttledIndexOf } from "../state/live.ts";
import { useDebounced } from "../state/debounce.ts";
import { mayView, omittedOf } from "../state/permissions.ts";
import { changeTime, Time, when } from "../text/times.tsx";
import { ChangeLog } from "./change-log.tsx";
import { TimeRangePicker, timeRangeOf } from "./time-range.tsx";
import { RevertPrefix } from "./revert-prefix.tsx";

const KINDS = ["keys", "services", "machines", "access", "cluster"] as const;
const OUTAGES_PAGE = 20;

/** Outages and changes in a time range, and the differences between its ends, which can be reverted. */
export function History(): JSX.Element {
  const { since, until, from } = timeRangeOf();
  const filter = useDebounced(query.value.get("q") ?? "");
  const isEvery = query.value.get("every") !== null;
  const kind = query.value.get("status") ?? "";
  return (
    <>
      <h1>History</h1>
      <TimeRangePicker />
      <FilterBar
        label="Filter changes"
        placeholder={isEvery ? "Name, author or value" : "Prefix, such as config/"}
        options={
          isEvery
            ? [
                { value: "", label: "All" },
                ...KINDS.map((one) => ({ value: one, label: one[0]?.toUpperCase() + one.slice(1) })),
              ]
            : []
        }
      >
        <button
          type="button"
          class="text-button"
          onClick={() => updateQuery({ every: isEvery ? "" : "1", status: "" })}
        >
          {isEvery ? "Show net differences" : "Show all changes"}
        </button>
      </FilterBar>
      {["", "services", "cluster"].includes(kind) && filter === "" && <Outages since={since} until={until} />}
      <section>
        {isEvery ? (
          <ChangeLog since={since} until={until} kind={kind === "" ? "all" : kind} filter={filter} />
        ) : (
          <Differences since={since} until={until} prefix={filter} from={from} />
        )}
      </section>
    </>
  );
}

/** The outages in the range, each with the changes around it, even those that were reverted since. */
function Outages(span: TimeRange): JSX.Element | null {
  const [count, setCount] = useState(OUTAGES_PAGE);
  const { data } = useLive({
    name: `outages ${span.since} ${span.until ?? ""}`,
    kind: span.until === undefined ? "services kv" : "past",
    load: async (abort) => readOutages({ ...span, withChanges: true }, abort),
  });
  if (data === undefined) return null;
  // A server that is still lost comes first: it may put the quorum at risk.
  const entries = [
    ...(data.servers ?? []).map((one) => ({
      order: one.to === null ? "now" : (one.from ?? ""),
      item: <ServerOutageItem key={`${one.server} ${one.from ?? ""}`} of={one} />,
    })),
    ...(data.no_leader ?? []).map((one) => ({ order: one.from ?? "", item: <NoLeaderItem key={one.from} of={one} /> })),
    ...data.incidents.map((one, position) => ({
      order: one.from ?? "",
      item: <OutageItem key={outageKey(one)} of={one} position={position} />,
    })),
  ].toSorted((a, b) => Number(a.order < b.order) - Number(a.order > b.order));
  if (entries.length === 0) return null;
  return (
    <section>
      <header>
        <h2>Outages</h2>
        {!data.is_complete && <span class="muted">The list may be incomplete</span>}
      </header>
      <ul class="items">{entries.slice(0, count).map(({ item }) => item)}</ul>
      {entries.length > count && (
        <button type="button" onClick={() => setCount(count + OUTAGES_PAGE)}>
          Show older outages
        </button>
      )}
    </section>
  );
}

interface Read {
  readonly rows: readonly KeyChange[];
  readonly since: number;
  readonly until: number;
  readonly isComplete: boolean;
  readonly error?: Error;
}

const ROWS_MAX = 2000;

/** Loads page by page, so that the first rows appear at once. */
function useDifferences({ since, until, prefix }: TimeRange & { readonly prefix: string }): Read | undefined {
  const [read, setRead] = useState<Read | undefined>(undefined);
  const changed = until === undefined ? throttledIndexOf("slow kv") : 0;
  useEffect(() => {
    const abort = new AbortController();
    const go = async (): Promise<void> => {
      const rows: KeyChange[] = [];
      for (let from: string | undefined; from !== "" && rows.length < ROWS_MAX;) {
        const page = await readDifferences({ since, until, prefix, from }, abort.signal);
        rows.push(...page.differences);
        from = page.next ?? "";
        setRead({ rows: [...rows], since: page.since, until: page.until, isComplete: from === "" });
      }
    };
    go().catch((cause: unknown) => {
      if (abort.signal.aborted) return;
      const error = cause instanceof Error ? cause : new Error(String(cause));
      setRead((old) => ({ rows: [], since: 0, until: 0, isComplete: false, ...old, error }));
    });
    return () => abort.abort();
  }, [since, until, prefix, changed]);
  return read;
}

function Differences(options: TimeRange & { readonly prefix: string; readonly from: number }): JSX.Element {
  const { since, until, prefix, from } = options;
  const read = useDifferences(options);
  const { data: others } = useLive({
    name: `others ${since} ${until ?? ""}`,
    kind: until === undefined ? "slow services" : "past",
    load: async (abort) => readOtherDifferences({ since, until }, abort),
  });
  if (read === undefined) return <Placeholder error={undefined} />;
  const { rows, error, isComplete } = read;
  if (error !== undefined) return <Placeholder error={error} />;
  const isPartial = omittedOf(["kv", "service"]).length > 0;
  const shown = prefix === "" ? (others ?? []) : [];
  const isTruncated = !isComplete && rows.length >= ROWS_MAX;
  const count = rows.length > 1 && isComplete ? rows.length : 0;
  const createdCount = rows.filter(({ was = null }) => was === null).length;
  return (
    <>
      {rows.length === 0 && shown.length === 0 && isComplete ? (
        <EmptyState title="No differences">
          <p>
            Nothing {isPartial && "that your token may read "}changed in this time range, or all changes were reverted.
          </p>
        </EmptyState>
      ) : (
        mayView(["kv"]) && <KeyDifferences read={read} from={from} />
      )}
      <RevertPrefix
        key={`${prefix} ${since}`}
        {...{ prefix, from, createdCount }}
        count={isTruncated ? undefined : count}
        since={read.since}
        until={read.until}
      />
      {shown.length > 0 && (
        <section>
          <header>
            <h2>Catalog differences</h2>
          </header>
          <OtherTable rows={shown} />
        </section>
      )}
    </>
  );
}

function KeyDifferences({ read, from }: { readonly read: Read; readonly from: number }): JSX.Element {
  const { rows, isComplete } = read;
  return (
    <>
      <header>
        <h2>
          {rows.length === 0
            ? "No key differs"
            : `${plural(rows.length, "key")} ${rows.length === 1 ? "differs" : "differ"}`}
          {isComplete ? "" : " so far"}
        </h2>
        {!isComplete && <span class="muted">{rows.length < ROWS_MAX ? "Loading" : "Truncated: filter by prefix"}</span>}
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
          <DifferenceRow key={change.key} change={change} target={since} />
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
          <th>Service or node</th>
          <th class="w-18">Before</th>
          <th class="w-18">After</th>
        </tr>
      </thead>
      <tbody>
        {rows.map(({ of, name, was, now }) => (
          <tr key={`${name} ${was}`}>
            <th>
              <a href={to(of === "services" ? "service" : "machine", { name })}>{name}</a>
            </th>
            <td class="muted">{presenceText(was)}</td>
            <td>{presenceText(now)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const COLUMNS = { wide: 5, medium: 4, narrow: 2 } as const;

function DifferenceRow({ change, target }: { readonly change: KeyChange; readonly target: number }): JSX.Element {
  const { button, dialog } = useRevert(change, { to: target });
  const [{ key, time }, by] = [change, authorOf(change)];
  return (
    <>
      <tr>
        <td>
          <KeyLink name={key} />
          <span class="narrow-detail">
            <ChangeSummary name={key} of={change} />
            {by !== "" && `, ${by}`}
          </span>
        </td>
        <td class="medium">
          <ChangeSummary name={key} of={change} />
        </td>
        <td class="right muted medium">{time === null ? changeTime(change) : <Time of={Date.parse(time)} />}</td>
        <td class="right muted wide">{by}</td>
        <td class="right">{button}</td>
      </tr>
      {dialog !== null && (
        <tr class="attached">
          <td colSpan={COLUMNS[width.value]}>{dialog}</td>
        </tr>
      )}
    </>
  );
}

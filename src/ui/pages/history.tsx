import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { authorOf, type KeyChange } from "../api/cluster.ts";
import {
  readDifferences,
  readOtherDifferences,
  type Differences as KeyDifferencePage,
  type OtherDifference,
  type TimeRange,
  presenceText,
} from "../api/history.ts";
import { readOutages } from "../api/outages.ts";
import { RequestError } from "../api/request.ts";
import { FilterBar } from "../components/filter-bar.tsx";
import { ChangeSummary, KeyLink, useRevert } from "../components/key-change.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { GapItem, NoLeaderItem, OutageItem, outageKey, ServerOutageItem } from "../components/outages.tsx";
import { ValueDiff } from "../components/value-diff.tsx";
import { width } from "../components/virtual-list.ts";
import { filterText, query, updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { useDebounced } from "../state/debounce.ts";
import { mayView, omittedOf } from "../state/permissions.ts";
import { attention } from "../state/poll.ts";
import { changeTime, Time, when } from "../text/times.tsx";
import { ChangeLog } from "./change-log.tsx";
import { TimeRangePicker, timeRangeOf } from "./time-range.tsx";
import { RevertPrefix } from "./revert-prefix.tsx";

const KINDS = ["keys", "services", "machines", "access", "cluster"] as const;
const OUTAGES_PAGE = 20;

/** Outages and changes in a time range, and the differences between its ends, which can be reverted. */
export function History(): JSX.Element {
  const { since, until, from } = timeRangeOf();
  const filter = useDebounced(filterText.value);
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
          <ChangeLog
            key={`${since} ${until ?? ""} ${kind} ${filter}`}
            since={since}
            until={until}
            kind={kind === "" ? "all" : kind}
            filter={filter}
          />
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
  // Without a leader, servers fail and return without a change in the log.
  const liveKind = attention.value?.partial === true ? "cluster" : "services kv";
  const { data, error } = useLive({
    name: `outages ${span.since} ${span.until ?? ""}`,
    kind: span.until === undefined ? liveKind : "past",
    isCostly: true,
    load: async (abort) => readOutages({ ...span, withChanges: true }, abort),
  });
  if (data === undefined) return <NotLoaded what="outages" error={error} />;
  // A quorum that is still lost comes first, and then a server that is: it may put the quorum at risk.
  const entries = [
    ...(data.servers ?? []).map((one) => ({
      order: one.to === null ? "now" : (one.from ?? one.to),
      item: <ServerOutageItem key={`${one.server} ${one.from ?? ""}`} of={one} />,
    })),
    ...(data.no_leader ?? []).map((one) => ({
      order: one.to === null ? "now!" : (one.from ?? one.to),
      item: <NoLeaderItem key={one.from} of={one} />,
    })),
    ...(data.gaps ?? []).map((one) => ({ order: one.from ?? "", item: <GapItem key={`gap ${one.from}`} of={one} /> })),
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

/** Says that one of the lists failed to load. The main list reports a time outside the retention. */
function NotLoaded({ what, error }: { readonly what: string; readonly error: Error | undefined }): JSX.Element | null {
  if (error === undefined || (error instanceof RequestError && error.status === 410)) return null;
  return (
    <p class="muted">
      The {what} failed to load. {error.message}.
    </p>
  );
}

const ROWS_MAX = 2000;

interface Comparison extends TimeRange {
  readonly prefix: string;
}

/** `next` is set if there are more than `ROWS_MAX`. */
async function readComparison(comparison: Comparison, abort: AbortSignal): Promise<KeyDifferencePage> {
  let all = await readDifferences({ ...comparison, from: undefined }, abort);
  while (all.next !== undefined && all.differences.length < ROWS_MAX) {
    const page = await readDifferences({ ...comparison, from: all.next }, abort);
    all = { ...page, differences: [...all.differences, ...page.differences] };
  }
  return all;
}

function Differences({ since, until, prefix, from }: Comparison & { readonly from: number }): JSX.Element {
  const { data: read, error } = useLive({
    name: `differences ${since} ${until ?? ""} ${prefix}`,
    kind: until === undefined ? "kv" : "past",
    isCostly: true,
    load: async (abort) => readComparison({ since, until, prefix }, abort),
  });
  const catalog = useLive({
    name: `others ${since} ${until ?? ""}`,
    kind: until === undefined ? "services" : "past",
    isCostly: true,
    load: async (abort) => readOtherDifferences({ since, until }, abort),
  });
  // Each poll renders this component again, and the table may have thousands of rows.
  const table = useMemo(() => read && <KeyTable read={read} from={from} />, [read, from]);
  if (read === undefined) return <Placeholder error={error} />;
  const { differences: rows, next } = read;
  // Undefined: they are not known yet.
  const others = prefix === "" ? catalog.data : [];
  const count = rows.length > 1 ? rows.length : 0;
  const createdCount = rows.filter(({ was = null }) => was === null).length;
  const isEmpty = rows.length === 0 && others?.length === 0;
  const hasKeys = !isEmpty && mayView(["kv"]);
  return (
    <>
      {isEmpty && <NoDifference prefix={prefix} />}
      {hasKeys && (
        <header>
          <h2>
            {next !== undefined && "More than "}
            {rows.length === 0 ? "No key" : plural(rows.length, "key")} {rows.length > 1 ? "differ" : "differs"}
          </h2>
          {next !== undefined && <span class="muted">Truncated: filter by prefix</span>}
        </header>
      )}
      <RevertPrefix
        key={`${prefix} ${since}`}
        {...{ prefix, from, createdCount }}
        count={next === undefined ? count : undefined}
        since={read.since}
        until={read.until}
      />
      {rows.length > 0 && table}
      {others === undefined && <NotLoaded what="catalog differences" error={catalog.error} />}
      {others !== undefined && others.length > 0 && (
        <section>
          <header>
            <h2>Catalog differences</h2>
          </header>
          <OtherTable rows={others} />
        </section>
      )}
    </>
  );
}

function NoDifference({ prefix }: { readonly prefix: string }): JSX.Element {
  const readable = omittedOf(["kv", "service"]).length > 0 ? "that your token may read " : "";
  return (
    <EmptyState title={prefix === "" ? "No differences" : `No differences in keys that begin with “${prefix}”`}>
      <p>
        Nothing {readable}
        {prefix !== "" && "under this prefix "}changed in this time range, or all changes were reverted.
      </p>
      {prefix !== "" && (
        <div class="actions">
          <button type="button" onClick={() => updateQuery({ every: "1" })}>
            Search all changes for this text
          </button>
        </div>
      )}
    </EmptyState>
  );
}

function KeyTable({ read, from }: { readonly read: KeyDifferencePage; readonly from: number }): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          <th>Key</th>
          <th class="w-27 medium">Since {when(from)}</th>
          <th class="w-5 right medium">Changed</th>
          <th class="w-6 right medium">By</th>
          <th class="w-5">
            <span class="sr-only">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {read.differences.map((change) => (
          <DifferenceRow key={change.key} change={change} target={read.since} />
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

function DifferenceRow({ change, target }: { readonly change: KeyChange; readonly target: number }): JSX.Element {
  const { button, dialog } = useRevert(change, { to: target });
  const [{ key, time }, by] = [change, authorOf(change)];
  const [isDiffShown, setDiffShown] = useState(false);
  const hasDiff = change.binary !== true && change.erased !== true && (change.lines ?? 0) > 0;
  const summary = (
    <>
      <ChangeSummary name={key} of={change} />{" "}
      {hasDiff && (
        <button
          type="button"
          class="text-button"
          aria-label={`Diff of ${key}`}
          aria-expanded={isDiffShown}
          onClick={() => setDiffShown(!isDiffShown)}
        >
          Diff
        </button>
      )}
    </>
  );
  return (
    <>
      <tr>
        <td>
          <KeyLink name={key} />
          <span class="narrow-detail">
            {summary}
            {by !== "" && `, ${by}`}
          </span>
        </td>
        <td class="medium">{summary}</td>
        <td class="right muted medium">{time === null ? changeTime(change) : <Time of={Date.parse(time)} />}</td>
        <td class="right muted medium">{by}</td>
        <td class="right">{button}</td>
      </tr>
      {(isDiffShown || dialog !== null) && (
        <tr class="attached">
          <td colSpan={width.value === "narrow" ? 2 : 5}>
            {isDiffShown && hasDiff && <ValueDiff change={change} since={target} />}
            {dialog}
          </td>
        </tr>
      )}
    </>
  );
}

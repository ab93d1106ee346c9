import type { FunctionComponent, JSX } from "preact";
import { useState } from "preact/hooks";
import { searchKeys, type Found } from "../api/keys.ts";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { FilterBar } from "../components/filter-bar.tsx";
import { AllKeys, FoundKeys, KeyListHeader, totalOf, useRows, type KeyFilterOptions } from "../components/key-list.tsx";
import { lazy } from "../components/lazy.tsx";
import { Tree } from "../components/tree.tsx";
import { filterText, query, to, updateQuery } from "../router.ts";
import { useDebounced } from "../state/debounce.ts";
import { useFullSearch } from "../state/full-search.ts";
import { useLive } from "../state/live.ts";
import { usePermissions } from "../state/permissions.ts";
import { selectedKeys } from "../state/selected-keys.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { KeysHeader } from "./keys-header.tsx";

const NoKey = lazy(async () => (await import("./no-key.tsx")).NoKey, true);
const Selection = lazy(async () => (await import("../components/selection.tsx")).Selection, true);

/** The view for each value of the `status` filter. */
const FILTERED_VIEWS: ReadonlyMap<string, FunctionComponent<KeyFilterOptions>> = new Map([
  ["locked", lazy<KeyFilterOptions>(async () => (await import("./sessions.tsx")).Locks)],
  ["ending", lazy<KeyFilterOptions>(async () => (await import("./expiring-keys.tsx")).ExpiringKeys)],
]);
const FILTERS = [
  { value: "", label: "All" },
  { value: "locked", label: "Locked" },
  { value: "ending", label: "Expiring" },
];

export function Keys(): JSX.Element {
  const prefix = query.value.get("prefix") ?? "";
  const FilteredView = FILTERED_VIEWS.get(query.value.get("status") ?? "");
  const filter = useDebounced(filterText.value);
  const searchText = FilteredView === undefined ? filter : "";
  const { data, error } = useRows(prefix, 0);
  const permissions = usePermissions({ resource: "kv", name: prefix });
  const search = useSearch(prefix, searchText);
  if (data === undefined) {
    return (
      <>
        <h1>Keys</h1>
        <Placeholder error={error} />
      </>
    );
  }
  if (data.total === 0 && prefix === "") return <NoKey permissions={permissions} />;
  const total = totalOf(prefix) ?? data.total;
  return (
    <div class="with-tree">
      <Tree open={prefix} here={prefix} />
      <div>
        <KeysHeader key={prefix} prefix={prefix} permissions={permissions} />
        <FilterBar
          label={`Search names and values${prefix === "" ? "" : ` under ${prefix}`}`}
          placeholder="Search names and values"
          options={FILTERS}
        >
          <span class="muted tabular" {...(searchText === "" ? {} : { role: "status" })}>
            {FilteredView !== undefined ? null : searchText === "" ? (
              <>
                <GroupedNumber of={total} /> {total === 1 ? "key" : "keys"} in total
              </>
            ) : (
              search.found !== undefined && <Counts found={search.found} />
            )}
          </span>
          {search.more}
          <a class="muted link" href={to("history", { q: prefix })}>
            History
          </a>
        </FilterBar>
        {FilteredView !== undefined ? (
          <FilteredView key={prefix} prefix={prefix} searchText={filter} />
        ) : searchText !== "" ? (
          <FoundList prefix={prefix} searchText={searchText} {...search} />
        ) : (
          <List prefix={prefix} total={total} />
        )}
        {selectedKeys.value.size > 0 && <Selection prefix={prefix} />}
      </div>
    </div>
  );
}

interface Search {
  /** Undefined while loading, or without a search text. */
  readonly found: Found | undefined;
  readonly error: Error | undefined;
  /** The button that continues the search. Null: it is complete. */
  readonly more: JSX.Element | null;
}

/** The server searches for one second. If the user continues the search, its result no longer updates live. */
function useSearch(prefix: string, searchText: string): Search {
  const name = `search ${prefix}\n${searchText}`;
  const [fullSearch, setFullSearch] = useState("");
  const isFull = fullSearch === name;
  const first = useLive({
    name,
    kind: "kv",
    isCostly: true,
    load: async (abort) => (searchText === "" ? undefined : searchKeys(prefix, searchText, abort)),
  });
  const all = useFullSearch(prefix, isFull ? searchText : "");
  const found = all.found ?? first.data;
  const isLeft = found !== undefined && found.searched < found.total;
  return {
    found,
    error: first.error,
    more: isLeft ? (
      <button
        type="button"
        class="text-button"
        disabled={isFull && all.error === undefined}
        onClick={() => setFullSearch(isFull ? "" : name)}
      >
        {!isFull ? "Continue search" : all.error === undefined ? "Searching…" : `Search failed: ${all.error.message}`}
      </button>
    ) : null,
  };
}

function List({ prefix, total }: { readonly prefix: string; readonly total: number }): JSX.Element {
  if (total === 0) {
    return <EmptyState title="No keys with this prefix" />;
  }
  return (
    <>
      <KeyListHeader listed={prefix} />
      <AllKeys key={prefix} prefix={prefix} total={total} />
    </>
  );
}

function Counts({ found }: { readonly found: Found }): JSX.Element {
  const { rows, by_name: byName, by_value: byValue, searched, total } = found;
  if (rows.length === 0) return <span class="sr-only">No key found</span>;
  return (
    <>
      {byName} by name, {byValue} by value
      {rows.length < byName + byValue && `. The first ${rows.length} are shown`}
      {searched < total && `. ${searched} of ${total} keys were searched`}
    </>
  );
}

interface FoundListOptions {
  readonly prefix: string;
  readonly searchText: string;
  readonly found: Found | undefined;
  readonly error: Error | undefined;
}

function FoundList({ prefix, searchText, found, error }: FoundListOptions): JSX.Element {
  if (found === undefined) return <Placeholder error={error} />;
  const { rows, searched, total } = found;
  if (rows.length === 0) {
    return (
      <EmptyState title={`No name or value contains “${searchText}”`}>
        <p>
          {searched === total ? "All " : ""}
          <GroupedNumber of={searched} /> {searched === total ? "keys" : `of ${total} keys`}{" "}
          {prefix === "" ? "" : `under ${prefix} `}were searched
          {prefix.toLowerCase().includes(searchText.toLowerCase()) && ", apart from the prefix itself"}.{" "}
          {prefix !== "" && <a href={to("kv", { q: searchText })}>Search all keys</a>}
        </p>
        <div class="actions">
          <button type="button" onClick={() => updateQuery({ q: "" })}>
            Show all keys
          </button>
        </div>
      </EmptyState>
    );
  }
  return (
    <>
      <KeyListHeader listed={rows} />
      <FoundKeys rows={rows} prefix={prefix} searchText={searchText} />
    </>
  );
}

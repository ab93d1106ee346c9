import type { FunctionComponent, JSX } from "preact";
import { useState } from "preact/hooks";
import { searchKeys, type Found } from "../api/keys.ts";
import { mayDo, mayDoBelow, type Rights } from "../api/rights.ts";
import { Command } from "../components/copy.tsx";
import { ImportButton, type Planned } from "../components/key-files.tsx";
import { later } from "../components/later.tsx";
import { FilterBar } from "../components/filter-bar.tsx";
import { AllKeys, FoundKeys, KeyHead, totalOf, useRows } from "../components/key-list.tsx";
import { None, Waiting } from "../components/none.tsx";
import { Tree } from "../components/tree.tsx";
import { query, refine, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { useRights } from "../state/rights.ts";
import { useSettled } from "../state/settled.ts";
import { useWholeSearch } from "../state/whole-search.ts";
import { Digits } from "../text/numbers.tsx";
import { shellWord } from "../../base/shell-word.ts";
import { ImportQuestion, KeysHead } from "./keys-head.tsx";

const Selection = later(async () => (await import("../components/key-transfer.tsx")).Selection, true);

export interface FewKeysOptions {
  readonly prefix: string;
  /** What is searched. */
  readonly wanted: string;
}

/** Views of few keys, by the filter that shows them. */
const FEW: ReadonlyMap<string, FunctionComponent<FewKeysOptions>> = new Map([
  ["locked", later<FewKeysOptions>(async () => (await import("./sessions.tsx")).Locks)],
  ["ending", later<FewKeysOptions>(async () => (await import("./ending-keys.tsx")).EndingKeys)],
]);
const FILTERS = [
  { value: "", label: "All" },
  { value: "locked", label: "Locked" },
  { value: "ending", label: "Ending" },
];

export function Keys(): JSX.Element {
  const prefix = query.value.get("prefix") ?? "";
  const Few = FEW.get(query.value.get("status") ?? "");
  const filter = useSettled(query.value.get("q") ?? "");
  const wanted = Few === undefined ? filter : "";
  const { data, problem } = useRows(prefix, 0);
  const rights = useRights({ resource: "kv", name: prefix });
  const search = useSearch(prefix, wanted);
  if (data === undefined) {
    return (
      <>
        <h1>Keys</h1>
        <Waiting problem={problem} />
      </>
    );
  }
  if (data.total === 0 && prefix === "") return <NoKey rights={rights} />;
  const total = totalOf(prefix) ?? data.total;
  return (
    <div class="with-tree">
      <Tree open={prefix} here={prefix} />
      <div>
        <KeysHead key={prefix} prefix={prefix} rights={rights} />
        <FilterBar
          label={`Search names and values below ${prefix === "" ? "all folders" : prefix}`}
          placeholder="Search names and values"
          options={FILTERS}
        >
          <span class="soft tabular" {...(wanted === "" ? {} : { role: "status" })}>
            {Few !== undefined ? null : wanted === "" ? (
              <>
                <Digits of={total} /> {total === 1 ? "key" : "keys"} at any depth
              </>
            ) : (
              search.found !== undefined && <Counts found={search.found} />
            )}
          </span>
          {search.more}
          <a class="soft link" href={to("history", { q: prefix })}>
            What changed here
          </a>
        </FilterBar>
        {Few !== undefined ? (
          <Few key={prefix} prefix={prefix} wanted={filter} />
        ) : wanted !== "" ? (
          <FoundList prefix={prefix} wanted={wanted} {...search} />
        ) : (
          <List prefix={prefix} total={total} />
        )}
        <Selection prefix={prefix} />
      </div>
    </div>
  );
}

interface Search {
  /** Undefined: the answer is on its way, or nothing is searched. */
  readonly found: Found | undefined;
  readonly problem: Error | undefined;
  /** The button that searches the rest. Null: nothing is left. */
  readonly more: JSX.Element | null;
}

/** The server searches for a second. The reader may let it go on: then the result stays as it is. */
function useSearch(prefix: string, wanted: string): Search {
  const name = `search ${prefix}\n${wanted}`;
  const [whole, setWhole] = useState("");
  const isWhole = whole === name;
  const first = useLive({
    name,
    kind: "slow kv",
    load: async (left) => (wanted === "" ? undefined : searchKeys(prefix, wanted, left)),
  });
  const all = useWholeSearch(prefix, isWhole ? wanted : "");
  const found = all.found ?? first.data;
  const isLeft = found !== undefined && found.searched < found.total;
  return {
    found,
    problem: first.problem,
    more: isLeft ? (
      <button
        type="button"
        class="plain"
        disabled={isWhole && all.problem === undefined}
        onClick={() => setWhole(isWhole ? "" : name)}
      >
        {!isWhole
          ? "Search the rest"
          : all.problem === undefined
            ? "Searching the rest"
            : `Not searched: ${all.problem.message}`}
      </button>
    ) : null,
  };
}

function List({ prefix, total }: { readonly prefix: string; readonly total: number }): JSX.Element {
  if (total === 0) {
    return (
      <None title="There is no key in this folder">
        <p>A folder is there as long as it has a key.</p>
      </None>
    );
  }
  return (
    <>
      <KeyHead />
      <AllKeys key={prefix} prefix={prefix} total={total} />
    </>
  );
}

function NoKey({ rights }: { readonly rights: Rights | undefined }): JSX.Element {
  const [planned, setPlanned] = useState<Planned | Error | undefined>(undefined);
  // Others may have keys elsewhere.
  const [readable, writable] = [rights?.may.get("read")?.below[0], mayDoBelow(rights, "write")];
  return (
    <>
      <h1>Keys</h1>
      <None title={`There is no key yet${readable === undefined ? "" : ` below ${readable}`}`}>
        <p>A slash in a name makes a folder: web/port lies in web.</p>
        {(mayDo(rights, "write") || writable !== undefined) && (
          <>
            <div class="acts">
              <a class="button go" href={to("new-key")}>
                New key
              </a>
              {writable === undefined && <ImportButton onPlan={setPlanned} />}
            </div>
            {planned !== undefined && <ImportQuestion planned={planned} onClose={() => setPlanned(undefined)} />}
            <Command text={`konsul kv put ${shellWord(`${writable ?? "web/"}port`)} 80`} />
          </>
        )}
      </None>
    </>
  );
}

function Counts({ found }: { readonly found: Found }): JSX.Element {
  const { rows, by_name: byName, by_value: byValue, searched, total } = found;
  if (rows.length === 0) return <span class="heard">No key found</span>;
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
  readonly wanted: string;
  readonly found: Found | undefined;
  readonly problem: Error | undefined;
}

function FoundList({ prefix, wanted, found, problem }: FoundListOptions): JSX.Element {
  if (found === undefined) return <Waiting problem={problem} />;
  const { rows, searched, total } = found;
  if (rows.length === 0) {
    return (
      <None title={`No name or value contains “${wanted}”`}>
        <p>
          {searched === total ? "All " : ""}
          <Digits of={searched} /> {searched === total ? "keys" : `of ${total} keys`}{" "}
          {prefix === "" ? "" : `below ${prefix} `}were searched.{" "}
          {prefix !== "" && <a href={to("kv", { q: wanted })}>Search all keys</a>}
        </p>
        <div class="acts">
          <button type="button" onClick={() => refine({ q: "" })}>
            Show all keys
          </button>
        </div>
      </None>
    );
  }
  return (
    <>
      <KeyHead />
      <FoundKeys rows={rows} prefix={prefix} wanted={wanted} />
    </>
  );
}

import type { JSX, RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { idWord } from "../base/instance-filter.ts";
import { plural } from "../base/quantity-text.ts";
import { findInstances, type FoundInstances } from "./api/find-instances.ts";
import { readServices, type Service } from "./api/services.ts";
import { excerptsOf, readRows, type Found, type KeyRow } from "./api/keys.ts";
import { readMachines, stateLabel, type Machine } from "./api/machines.ts";
import { Secret } from "./components/secret.tsx";
import { StatusIcon } from "./components/status-icon.tsx";
import { go, to } from "./router.ts";
import { omittedOf } from "./state/permissions.ts";
import { isPaletteOpen, takeBufferedKeys } from "./state/command-palette.ts";
import { useLive } from "./state/live.ts";
import { useDebounced } from "./state/debounce.ts";
import { useFullSearch } from "./state/full-search.ts";
import { GroupedNumber } from "./text/numbers.tsx";
import { isHelpShown } from "./keyboard.tsx";

interface Hit {
  readonly text: string;
  readonly note: JSX.Element | string;
  /** Other words that find it. */
  readonly keywords?: string;
  readonly status?: string;
  /** Its name is the whole search text. */
  readonly isExact?: boolean;
  /** A URL of the UI, or a function that shows something. A hit never changes data: Enter may open it unseen. */
  readonly open: string | (() => void);
}

interface Group {
  readonly title: string;
  readonly hits: readonly Hit[];
  /** The number of all matches, of which only the first may be listed. */
  readonly count: number;
}

const ACTIONS: readonly Hit[] = [
  { text: "New key…", note: "", keywords: "create put add kv", open: to("new-key") },
  {
    text: "Revert keys to a point in time",
    note: "History",
    keywords: "rollback roll back undo diff compare",
    open: to("history"),
  },
  { text: "Show outages", note: "History", keywords: "incidents downtime", open: to("history") },
  { text: "Show all changes", note: "History", keywords: "audit log events", open: to("history", { every: "1" }) },
  { text: "Show services", note: "", keywords: "catalog health checks instances", open: to("services") },
  {
    text: "Show machines",
    note: "",
    keywords: "nodes hosts client agents members drain maintenance",
    open: to("machines"),
  },
  { text: "Show servers", note: "Overview", keywords: "cluster status raft leader peers nodes members", open: to("") },
  { text: "Show sessions and locks", note: "", keywords: "leases", open: to("sessions") },
  { text: "Download or restore a backup…", note: "", keywords: "snapshots backups save", open: to("backups") },
  {
    text: "New token…",
    note: "Access",
    keywords: "acls tokens log out logout",
    open: to("access"),
  },
  { text: "Show roles", note: "Access", keywords: "acls identities", open: to("access", { view: "roles" }) },
  { text: "Show policies", note: "Access", keywords: "acls policy rules", open: to("access", { view: "policies" }) },
  {
    text: "Show auth methods",
    note: "Access",
    keywords: "acls login sso oidc jwt kubernetes binding rules dry run",
    open: to("access", { view: "methods" }),
  },
  { text: "Check permissions", note: "Access", keywords: "acls explain denied", open: to("access", { view: "check" }) },
  {
    text: "Keyboard shortcuts",
    note: "",
    keywords: "help",
    open: () => (isHelpShown.value = true),
  },
  {
    text: "HTTP API reference",
    note: "",
    keywords: "help docs documentation swagger openapi",
    open: () => location.assign("/swagger"),
  },
];
const EACH_MAX = 5;

function has(text: string, words: readonly string[]): boolean {
  const low = text.toLowerCase();
  return words.every((word) => low.includes(word));
}

function close(): void {
  isPaletteOpen.value = false;
}

function open({ open: target }: Hit): void {
  close();
  if (typeof target === "string") go(target);
  else target();
}

/** Focuses the field in the element that gets this ref, and gives the focus back when that unmounts. */
function useFocusedBox(): RefObject<HTMLDivElement | null> {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement;
    box.current?.querySelector("input")?.focus();
    return () => {
      if (opener instanceof HTMLElement) opener.focus({ preventScroll: true });
    };
  }, []);
  return box;
}

/** Searches services, machines, keys and actions. */
export function CommandPalette(): JSX.Element {
  const [buffered] = useState(takeBufferedKeys);
  const [typed, setTyped] = useState(buffered.replaceAll("\n", ""));
  // Enter may be pressed before the results are there: it waits for them, and never opens one of an earlier text.
  const [isEntered, setEntered] = useState(buffered.endsWith("\n"));
  const [chosen, setChosen] = useState(0);
  const searchText = useDebounced(typed.trim());
  const { groups, summary, isComplete, isFirstKnown } = useHits(searchText);
  const hits = groups.flatMap((group) => group.hits);
  const box = useFocusedBox();
  const isReady = typed.trim() === searchText && isFirstKnown;
  useEffect(() => {
    if (!isEntered || !isReady) return;
    setEntered(false);
    if (hits[0] !== undefined) open(hits[0]);
  }, [isEntered, isReady]);
  useEffect(() => setChosen(0), [searchText]);
  const press = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const hit = hits[chosen];
    if (event.key === "Escape") close();
    else if (event.key === "Enter" && !isReady && (chosen === 0 || typed.trim() !== searchText)) setEntered(true);
    else if (event.key === "Enter" && hit !== undefined) open(hit);
    else if (step !== undefined && hits.length > 0) setChosen((chosen + step + hits.length) % hits.length);
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <>
      <div class="backdrop" onClick={close} />
      <div ref={box} class="palette" role="dialog" aria-label="Search" aria-modal="true" onKeyDown={press}>
        <div class="palette-header">
          <input
            aria-label="Search"
            placeholder="Name, address, value or action"
            role="combobox"
            aria-expanded="true"
            aria-controls="hits"
            aria-activedescendant={hits.length === 0 ? undefined : `hit-${chosen}`}
            autocomplete="off"
            spellcheck={false}
            value={typed}
            onInput={(event) => {
              setEntered(false);
              setTyped(event.currentTarget.value);
            }}
          />
          <button type="button" class="text-button" onClick={close}>
            Close
          </button>
        </div>
        <Hits searchText={searchText} isComplete={isComplete} groups={groups} chosen={chosen} onOpen={open} />
        <footer class="muted">
          <span role="status">{summary}</span>
          <span class="medium">↑ ↓ select, Enter open, Esc close</span>
        </footer>
      </div>
    </>
  );
}

interface HitsOptions {
  readonly searchText: string;
  /** The search of keys has ended. */
  readonly isComplete: boolean;
  readonly groups: readonly Group[];
  readonly chosen: number;
  readonly onOpen: (hit: Hit) => void;
}

function Hits({ searchText, isComplete, groups, chosen, onOpen }: HitsOptions): JSX.Element {
  let position = -1;
  return (
    <div id="hits" class="hits" role="listbox" aria-label="Results">
      {groups.length === 0 && searchText !== "" && (
        <p class="hit">{isComplete ? `No results for “${searchText}”.` : "No results yet. Still searching."}</p>
      )}
      {searchText !== "" && omittedOf(["kv", "service", "cluster"]).length > 0 && (
        <p class="hit muted">Only what your token may read is searched.</p>
      )}
      {groups.map(({ title, hits, count }) => (
        <div key={title} role="group" aria-label={title}>
          <h2 role="presentation">
            {title}
            {hits.length < count && `: ${hits.length} of ${count}`}
          </h2>
          {hits.map((hit) => {
            position += 1;
            return (
              <div
                key={position}
                id={`hit-${position}`}
                role="option"
                aria-selected={position === chosen}
                class="hit with-icon"
                onClick={() => onOpen(hit)}
              >
                <StatusIcon of={hit.status ?? ""} />
                <bdi>{hit.text}</bdi>
                <span class="muted">{hit.note}</span>
              </div>
            );
          })}
        </div>
      ))}
    </div>
  );
}

/** Offered only once the user starts typing "maintenance" or "drain": otherwise every service would list it. */
function maintenanceHits(services: readonly Service[], words: readonly string[]): readonly Hit[] {
  if (!words.some((word) => word.length > 2 && ["maintenance", "drain"].some((one) => one.startsWith(word)))) return [];
  return services.map(({ name, state, passing, instances }) => ({
    text: `${state === "maintenance" && passing === 0 ? "End" : "Start"} maintenance of ${name}…`,
    note: plural(instances, "instance"),
    keywords: "drain",
    open: to("service", { name, ask: state === "maintenance" && passing === 0 ? "end" : "maintenance" }),
  }));
}

/** Machines by name or address. A node without an agent is found by the address of its services. */
function machineHits(
  machines: readonly Machine[],
  instances: FoundInstances["instances"],
  searchText: string,
): readonly Hit[] {
  const words = searchText.toLowerCase().split(/\s+/);
  const known = new Set(machines.map(({ address }) => address));
  const hosts = new Set(instances.map(({ address }) => address.replace(/:\d+$/, "")));
  return [
    ...machines
      .filter(({ name, address }) => has(name, words) || address.startsWith(searchText))
      .map(({ name, address, state }) => ({
        text: `${name}, ${address}`,
        note: stateLabel({ state }),
        isExact: name === searchText || address === searchText,
        open: to("machine", { name }),
      })),
    ...[...hosts]
      .filter((address) => address.startsWith(searchText) && !known.has(address))
      .map((address) => ({
        text: address,
        note: "instances at this address",
        isExact: address === searchText,
        open: to("machine", { name: address }),
      })),
  ];
}

interface AllHits extends Pick<HitsOptions, "groups" | "isComplete"> {
  readonly summary: JSX.Element | string;
  /** No search that is still running can change the first hit. */
  readonly isFirstKnown: boolean;
}

function useHits(searchText: string): AllHits {
  const words = searchText.toLowerCase().split(/\s+/).filter(Boolean);
  const hasQuery = words.length > 0;
  const serviceList = useLive({ name: "services", kind: "services", load: readServices });
  const machineList = useLive({ name: "machines", kind: "cluster", load: readMachines });
  const instanceSearch = useLive({
    name: `find ${searchText}`,
    kind: "services",
    load: async (abort) => (hasQuery ? findInstances(searchText, abort) : undefined),
  });
  // The search lists only its first matches, so the key of exactly this name is read apart.
  const firstKey = useLive({
    name: `first key ${searchText}`,
    kind: "kv",
    load: async (abort) => (hasQuery ? (await readRows({ prefix: searchText, offset: 0, limit: 1 }, abort)).rows : []),
  });
  // If the key search fails, the other results stay.
  const { found: keys, error: keysError } = useFullSearch("", searchText);
  const [services, machines, instances] = [serviceList.data, machineList.data, instanceSearch.data];
  const actionHits = [...ACTIONS, ...maintenanceHits(services ?? [], words)].filter(({ text, keywords = "" }) =>
    has(`${text} ${keywords}`, words),
  );
  const serviceHits = (services ?? [])
    .filter(({ name }) => hasQuery && has(name, words))
    .map((service) => serviceHit(service, searchText));
  const instanceHits = (instances?.instances ?? []).map((instance) => instanceHit(instance, searchText));
  const nodeHits = hasQuery ? machineHits(machines ?? [], instances?.instances ?? [], searchText) : [];
  const keyHits = [
    ...(firstKey.data ?? []).filter(({ key }) => key === searchText).map((row) => keyHit(row, true)),
    ...(keys?.rows ?? []).filter(({ key }) => key !== searchText).map((row) => keyHit(row, false)),
  ];
  const groups = [
    groupOf("Services", serviceHits),
    { ...groupOf("Instances", instanceHits), count: instances?.count ?? 0 },
    groupOf("Machines", nodeHits),
    groupOf("Actions", actionHits, hasQuery ? EACH_MAX : 12),
    { ...groupOf("Keys", keyHits, 2 * EACH_MAX), count: keys === undefined ? 0 : keys.by_name + keys.by_value },
  ];
  // In the order of the groups.
  const haveEnded = [serviceList, instanceSearch, machineList, { data: ACTIONS, error: undefined }, firstKey].map(
    ({ data, error }) => (data ?? error) !== undefined,
  );
  const exact = groups.find(({ hits }) => hits[0]?.isExact === true);
  const shown = groups.filter((group) => group !== exact && group.hits.length > 0);
  const hasFirstHit = shown.length > 0 || keysError !== undefined || (keys !== undefined && keys.next === undefined);
  const isDecided =
    exact === undefined
      ? haveEnded.every(Boolean) && hasFirstHit
      : haveEnded.slice(0, groups.indexOf(exact)).every(Boolean);
  return {
    isFirstKnown: !hasQuery || isDecided,
    groups: exact === undefined ? shown : [exact, ...shown],
    summary: hasQuery ? <Searched keys={keys} error={keysError} /> : "",
    isComplete: keysError !== undefined || (keys !== undefined && keys.searched === keys.total),
  };
}

/** Exact names come first. */
function groupOf(title: string, all: readonly Hit[], countMax = EACH_MAX): Group {
  const sorted = all.toSorted((a, b) => Number(b.isExact === true) - Number(a.isExact === true));
  return { title, count: all.length, hits: sorted.slice(0, countMax) };
}

const STATUSES: Readonly<Record<string, string>> = { down: "critical", hurt: "warning", warning: "notice" };

function serviceHit({ name, state, passing, instances }: Service, searchText: string): Hit {
  return {
    text: name,
    note: `${passing} of ${instances} passing`,
    status: STATUSES[state] ?? state,
    isExact: name === searchText,
    open: to("service", { name }),
  };
}

function instanceHit({ service, id, address, status }: FoundInstances["instances"][number], searchText: string): Hit {
  const url = to("service", { name: service, q: idWord(id) });
  return {
    text: `${id}, ${address}`,
    note: status,
    status,
    isExact: id === searchText || address === searchText,
    open: url,
  };
}

function keyHit(row: KeyRow, isExact: boolean): Hit {
  const match = (
    <Secret name={row.key} texts={excerptsOf(row)} isInLink>
      {row.text}
    </Secret>
  );
  return { text: row.key, note: row.found_in === "value" ? match : "", isExact, open: to("key", { name: row.key }) };
}

/** How many keys were searched: without that, "no results" could be misleading. */
function Searched({
  keys,
  error,
}: {
  readonly keys: Found | undefined;
  readonly error: Error | undefined;
}): JSX.Element {
  if (error !== undefined) return <>Not all keys were searched. {error.message}</>;
  if (keys === undefined) return <>Searching keys</>;
  const { searched, total, by_name: names, by_value: values } = keys;
  return (
    <>
      {plural(names + values, "key")} found.{" "}
      {searched === total ? (
        <>
          All <GroupedNumber of={total} /> were searched
        </>
      ) : (
        <>
          <GroupedNumber of={searched} /> of <GroupedNumber of={total} /> were searched
        </>
      )}
    </>
  );
}

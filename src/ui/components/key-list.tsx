import { signal } from "@preact/signals";
import type { JSX, RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { sizeText } from "../../base/quantity-text.ts";
import { excerptsOf, readRows, type KeyRow, type KeyRows } from "../api/keys.ts";
import { cached, useLive, type Live, type LiveSource } from "../state/live.ts";
import { errorMessage } from "../api/request.ts";
import { showFailure } from "../state/result.ts";
import { clearSelection, selectedKeys, isSelected, setSelected } from "../state/selected-keys.ts";
import { useRowKeys, useScrollAnchor, useVisibleRange, width } from "./virtual-list.ts";
import { to } from "../router.ts";
import { Time } from "../text/times.tsx";
import { IndexTime } from "./index-time.tsx";
import { Secret } from "./secret.tsx";

/** Rows per request. */
const CHUNK = 100;
/** The most that one request may have. */
const ROWS_MAX = 10_000;

export interface KeyFilterOptions {
  readonly prefix: string;
  /** The search text. */
  readonly searchText: string;
}

interface KeyListHeaderOptions {
  /** The rows of the list, or the prefix whose keys it has. */
  readonly listed: readonly KeyRow[] | string;
  readonly last?: string;
}

export function KeyListHeader({ listed, last = "Modified" }: KeyListHeaderOptions): JSX.Element {
  const isAll =
    typeof listed === "string"
      ? [...selectedKeys.value].filter((key) => key.startsWith(listed)).length >= (totalOf(listed) ?? Infinity)
      : listed.every(({ key }) => isSelected(key));
  const selectAll = async (): Promise<void> => {
    const rows = typeof listed === "string" ? await allRows(listed) : listed;
    setSelected(
      rows.map(({ key }) => key),
      true,
    );
  };
  const toggle = (): void =>
    isAll ? clearSelection() : void selectAll().catch((cause: unknown) => showFailure(errorMessage(cause)));
  return (
    <div class="keys-head">
      <input type="checkbox" aria-label="Select all listed keys" checked={isAll} onChange={toggle} />
      <div class="key-columns" aria-hidden="true">
        <span>Key</span>
        <span class="medium">Value</span>
        <span class="right wide">Size</span>
        <span class="right">{last}</span>
      </div>
    </div>
  );
}

async function allRows(prefix: string, offset = 0): Promise<readonly KeyRow[]> {
  const { rows } = await readRows({ prefix, offset, limit: ROWS_MAX }, new AbortController().signal);
  return rows.length < ROWS_MAX ? rows : [...rows, ...(await allRows(prefix, offset + ROWS_MAX))];
}

function rowHeight(): number {
  return width.value === "narrow" ? 3.5 : 2;
}

/** A list whose rows are all loaded, such as search results. */
export function FoundKeys({
  rows,
  prefix,
  searchText,
}: {
  readonly rows: readonly KeyRow[];
  readonly prefix: string;
  readonly searchText: string;
}): JSX.Element {
  const list = useRef<HTMLUListElement>(null);
  const { first, end, height } = useVisibleRange(list, rows.length, rowHeight());
  return (
    <ul
      ref={list}
      class={listClass()}
      style={{ height: `${rows.length * height}px`, paddingTop: `${first * height}px` }}
    >
      <Lines list={list} rows={rows.slice(first, end)} prefix={prefix} searchText={searchText} />
    </ul>
  );
}

interface LinesOptions {
  readonly list: RefObject<HTMLUListElement | null>;
  /** Undefined: the row is not loaded yet. */
  readonly rows: readonly (KeyRow | undefined)[];
  readonly prefix: string;
  readonly searchText: string;
}

function Lines({ list, rows, prefix, searchText }: LinesOptions): JSX.Element {
  const keys = useRowKeys(
    list,
    rows.map((row, position) => row?.key ?? `\0${position}`),
  );
  return (
    <>
      {rows.map((row, position) => (
        <KeyLine key={keys[position]} row={row} prefix={prefix} searchText={searchText} />
      ))}
    </>
  );
}

function listClass(): string {
  return `keys ${selectedKeys.value.size > 0 ? "picking" : ""}`;
}

/** The number of keys under each prefix, from the last response. */
const totals = signal<ReadonlyMap<string, number>>(new Map());

export function totalOf(prefix: string): number | undefined {
  return totals.value.get(prefix);
}

/** All keys under a prefix. Only visible rows are requested and rendered. */
export function AllKeys({ prefix, total }: { readonly prefix: string; readonly total: number }): JSX.Element {
  const list = useRef<HTMLUListElement>(null);
  const { first, end, height } = useVisibleRange(list, total, rowHeight());
  const [from, until] = [Math.floor(first / CHUNK), Math.ceil(end / CHUNK)];
  const chunks = Array.from({ length: Math.max(0, until - from) }, (_, position) => from + position);
  const rows = chunks.flatMap((chunk) => {
    const read = cached(rowsOf(prefix, chunk))?.rows ?? [];
    return Array.from({ length: CHUNK }, (_, position) => read[position]);
  });
  useScrollAnchor(
    list,
    rows.map((row) => row?.key),
    { first: from * CHUNK, height },
  );
  return (
    <>
      {chunks.map((chunk) => (
        <Chunk key={chunk} prefix={prefix} chunk={chunk} />
      ))}
      <ul ref={list} class={listClass()} style={{ height: `${total * height}px`, paddingTop: `${first * height}px` }}>
        <Lines list={list} rows={rows.slice(first - from * CHUNK, end - from * CHUNK)} prefix={prefix} searchText="" />
      </ul>
    </>
  );
}

/** Keeps one chunk loaded while it is mounted. */
function Chunk({ prefix, chunk }: { readonly prefix: string; readonly chunk: number }): null {
  useRows(prefix, chunk);
  return null;
}

function rowsOf(prefix: string, chunk: number): LiveSource<KeyRows> {
  return {
    name: `rows ${chunk} ${prefix}`,
    kind: "kv",
    load: async (abort) => readRows({ prefix, offset: chunk * CHUNK, limit: CHUNK }, abort),
  };
}

/** The rows of one chunk, and the total number of keys. */
export function useRows(prefix: string, chunk: number): Live<KeyRows> {
  const found = useLive(rowsOf(prefix, chunk));
  const total = found.data?.total;
  useEffect(() => {
    if (total !== undefined && totals.peek().get(prefix) !== total)
      totals.value = new Map(totals.peek()).set(prefix, total);
  }, [prefix, total]);
  return found;
}

/** The text with the search match highlighted. */
function Marked({ text, searchText }: { readonly text: string; readonly searchText: string }): JSX.Element {
  const at = searchText === "" ? -1 : text.toLowerCase().indexOf(searchText.toLowerCase());
  if (at === -1) return <>{text}</>;
  const end = at + searchText.length;
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, end)}</mark>
      {text.slice(end)}
    </>
  );
}

export interface KeyRowOptions {
  /** Undefined: it is not loaded yet. */
  readonly row: KeyRow | undefined;
  /** The heading shows the prefix, so rows omit it. */
  readonly prefix: string;
  readonly searchText: string;
}

export function KeyLine({ row: read, prefix, searchText }: KeyRowOptions): JSX.Element {
  const last = useRef(read);
  last.current = read ?? last.current;
  const row = last.current;
  if (row === undefined) return <li />;
  const { key, size, text, modify_index: index, session = "", expires } = row;
  const rest = key.slice(prefix.length) || key;
  // A key may end in a slash: its last segment is then the one before it.
  const cut = rest.lastIndexOf("/", rest.length - 2) + 1;
  return (
    // After a jump, the elements stay hidden until their rows are loaded.
    <li class={read === undefined ? "unread" : isSelected(key) ? "picked" : ""}>
      <input
        type="checkbox"
        aria-label={`Select ${key}`}
        checked={isSelected(key)}
        onChange={(event) => setSelected([key], event.currentTarget.checked)}
      />
      <a class="key-columns" href={to("key", { name: key })} title={key} data-row>
        <span class="name code">
          <span class="truncate muted">
            <Marked text={rest.slice(0, cut)} searchText={searchText} />
          </span>
          <span class="truncate">
            <Marked text={rest.slice(cut)} searchText={searchText} />
          </span>
        </span>
        <span class="preview truncate code muted">
          {session !== "" && <b>locked </b>}
          {text === null ? (
            "binary"
          ) : size === 0 ? (
            "empty"
          ) : (
            <Secret name={key} texts={excerptsOf(row)} isInLink>
              <Marked text={text} searchText={searchText} />
            </Secret>
          )}
        </span>
        <span class="right muted wide">{sizeText(size)}</span>
        <span class="right muted">
          {expires === undefined ? <IndexTime of={index} /> : <Time of={Date.parse(expires ?? "")} />}
        </span>
      </a>
    </li>
  );
}

import {
  compareBytes,
  copySpan,
  keyTextOfSpan,
  RawJson,
  type KeyRange,
  type Rows,
  type TableEntry,
} from "../../base/index.ts";
import { keyAfter, KvViewReader, type KvMoment, type OutputGate, type RowCache } from "../../fsm/index.ts";
import { keyFields } from "./key-fields.ts";
import type { Allows } from "./lists.ts";

/** The cache is emptied when this much has been added to it. */
const CACHE_BYTES_MAX = 8 * 1024 * 1024;
/** Only the first pages of a list are cached, so that a list that is larger than the cache does not empty it each time. */
const PAGES_OF_LIST_MAX = 600;
/** The memory of a row besides its characters. */
const ROW_OVERHEAD_BYTES = 80;
/** A longer run is not cached, as it would make a long step. Only a page with large values has one. */
const RUN_BYTES_MAX = 64 * 1024;

/** The JSON of consecutive keys in one page of the table. */
interface Run {
  /** Where in the page its first key is. */
  readonly at: number;
  readonly names: readonly string[];
  readonly texts: readonly string[];
  /** The least key after its last one. */
  readonly end: Uint8Array;
}

/**
 * By the array of the page. A moment's page never changes, so nothing has to be invalidated, and a value that was
 * replaced or erased is collected with its page.
 */
let runs = new WeakMap<Uint8Array, Run>();
let addedBytes = 0;
let addedCount = 0;
let useCount = 0;

export const KEY_ROWS_CACHE: RowCache = {
  clear: () => {
    runs = new WeakMap();
    addedBytes = 0;
    addedCount = 0;
  },
  clearIfIdle: () => {
    if (useCount < addedCount) KEY_ROWS_CACHE.clear();
    useCount = 0;
  },
};

interface Reader {
  readonly allows: Allows;
  readonly gate: OutputGate;
}

/** The keys of a range that the caller may read. After a change, only its page is rendered again. */
export function* keyRows(keys: KvMoment, range: KeyRange, reader: Reader): Rows<RawJson> {
  let rest = range;
  for (let pageCount = 0; ; pageCount += 1) {
    const entries = Iterator.from(keys.entries({ ...rest, reusesEntry: true }));
    const first = entries.next();
    if (first.done === true) return;
    const { source, at } = first.value.key;
    useCount += 1;
    const run = runs.get(source);
    if (run?.at === at && (range.to === undefined || compareBytes(run.end, range.to) <= 0)) {
      yield shownOf(run, reader);
      rest = { ...range, from: run.end };
    } else rest = { ...range, from: yield* render(first.value, entries, reader, pageCount < PAGES_OF_LIST_MAX) };
  }
}

function shownOf({ names, texts }: Run, { allows, gate }: Reader): RawJson | undefined {
  const shown = texts.filter((_, at) => {
    const name = names[at] ?? "";
    if (!allows({ resource: "key", level: "read", name })) return false;
    gate.key(name);
    return true;
  });
  return shown.length === 0 ? undefined : new RawJson(shown.join(","));
}

/** Renders the keys up to the end of their page, one in each step. Returns where the next page begins. */
function* render(
  first: TableEntry,
  others: Iterator<TableEntry, undefined>,
  { allows, gate }: Reader,
  mayKeep: boolean,
): Generator<RawJson | undefined, Uint8Array> {
  const { source, at } = first.key;
  const [names, texts]: [string[], string[]] = [[], []];
  let bytes = mayKeep ? 0 : Infinity;
  const row = new KvViewReader();
  let entry: TableEntry | undefined = first;
  do {
    row.read(entry);
    const name = keyTextOfSpan(row.key);
    const text = allows({ resource: "key", level: "read", name })
      ? JSON.stringify(keyFields(name, row, gate))
      : undefined;
    // A run with a gap would hide the key from other callers.
    bytes += text === undefined ? Infinity : name.length + text.length + ROW_OVERHEAD_BYTES;
    if (text !== undefined && bytes <= RUN_BYTES_MAX) {
      names.push(name);
      texts.push(text);
    }
    yield text === undefined ? undefined : new RawJson(text);
    entry = others.next().value;
  } while (entry?.key.source === source);
  const end = keyAfter(copySpan(row.key));
  if (bytes <= RUN_BYTES_MAX) keep(source, { at, names, texts, end }, bytes);
  return end;
}

function keep(page: Uint8Array, run: Run, bytes: number): void {
  if (addedBytes + bytes > CACHE_BYTES_MAX) KEY_ROWS_CACHE.clear();
  addedBytes += bytes;
  addedCount += 1;
  runs.set(page, run);
}

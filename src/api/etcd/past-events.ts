import {
  ApiError,
  historyOf,
  rejectErased,
  replaysExcluded,
  rowAfter,
  rowOf,
  whileKnown,
  type ServerContext,
} from "../../app/index.ts";
import { byteText, compareBytes, type LogIndex } from "../../base/index.ts";
import { KEYS_TABLE, type CoveredKeys, type KvRow } from "../../fsm/index.ts";
import type { RowChange } from "../../history/index.ts";
import { perServer } from "./per-server.ts";
import { commonPrefix, isOneKey, isWithin, type Bounds } from "./requests.ts";

/** A change of a key. */
export interface KeyEvent {
  readonly index: LogIndex;
  readonly key: Uint8Array;
  /** Missing: it was deleted. */
  readonly row?: KvRow | undefined;
  /** The replaced row, for watches with `prev_kv`. */
  readonly before?: KvRow | undefined;
}

export interface EventQuery {
  readonly bounds: Bounds;
  /** From this revision up to and including `until`, which is the current one. */
  readonly from: LogIndex;
  readonly until: LogIndex;
  readonly wantsBefore: boolean;
  /** The index at which the watch was created. */
  readonly begunAt: LogIndex;
}

export interface EventPage {
  readonly events: readonly KeyEvent[];
  /** It has all events up to and including this revision. */
  readonly until: LogIndex;
}

/** A page ends with the revision that reaches one of these limits. */
export const PAGE = 1000;
export const PAGE_BYTES = 1024 * 1024;
/** To search so many changes of the feed for a previous value costs less than to ask the history's thread. */
const SEARCHED_MAX = 8192;

/** Pages of the history are read one at a time, so that many watches that resume together need little memory. */
const historyQueueOf = perServer((): { last: Promise<unknown> } => ({ last: Promise.resolve() }));

/** The next past events, in order. @throws ApiError `forgotten` if they are no longer retained */
export async function pastEvents(context: ServerContext, query: EventQuery): Promise<EventPage> {
  const { fsm } = context.replica;
  const { bounds, from, until, wantsBefore } = query;
  // Most watches that resume have missed nothing, and need no history.
  if (from > (isOneKey(bounds) ? fsm.indexOf({ key: bounds.from }) : fsm.keysChangedAt)) return { events: [], until };
  const recent = fromFeed(context, query);
  const page = recent !== undefined && wantsBefore ? await withRowsBefore(context, recent, query.begunAt) : recent;
  if (page !== undefined) return page;
  const queue = historyQueueOf(context);
  const read = queue.last.then(async () => fromHistory(context, query));
  queue.last = read.then(Boolean, Boolean);
  return read;
}

export function hasSameKey({ key }: KeyEvent, other: KeyEvent | undefined): boolean {
  return other !== undefined && compareBytes(key, other.key) === 0;
}

export function sizeOf({ key, row, before }: KeyEvent): number {
  return key.length + (row?.value.length ?? 0) + (before?.value.length ?? 0);
}

/** Undefined: the change feed does not reach back that far, or may not replay these changes. */
function fromFeed(context: ServerContext, { bounds, from, until, begunAt }: EventQuery): EventPage | undefined {
  const { changes: feed } = context.replica.fsm;
  const covered: CoveredKeys = { table: "kv", prefix: commonPrefix(bounds), isWhole: isOneKey(bounds) };
  const first = feed.changesSince({ index: from - 1 }, PAGE, covered);
  if (first.kind === "compacted") return undefined;
  const changes = [...first.changes];
  const end = first.isComplete ? undefined : changes.at(-1)?.index;
  // The last revision may continue after the page.
  for (let limit = 1, last = changes.at(-1); last !== undefined && last.index === end; limit *= 2) {
    const more = feed.changesSince(last, limit, covered);
    if (more.kind === "compacted") return undefined;
    for (const change of more.changes) if (change.index === end) changes.push(change);
    last = more.changes.at(-1);
  }
  const events = changes.filter(({ key }) => isWithin(key, bounds));
  return replaysExcluded(context, events, begunAt) ? undefined : { events, until: end ?? until };
}

/**
 * The feed lacks replaced rows, but each is the row of the key's previous event. Undefined: more than one is older than
 * the page, so reading the page from the history is cheaper.
 */
async function withRowsBefore(
  context: ServerContext,
  page: EventPage,
  begunAt: LogIndex,
): Promise<EventPage | undefined> {
  const latest = new Map<string, KvRow | undefined>();
  const missing: (readonly [place: number, event: KeyEvent])[] = [];
  let name = "";
  const events = page.events.map((event, place): KeyEvent => {
    const { index, key, row } = event;
    if (!hasSameKey(event, place === 0 ? undefined : page.events[place - 1])) name = byteText(key);
    if (!latest.has(name) && row?.createIndex !== index) missing.push([place, event]);
    const before = latest.get(name);
    latest.set(name, row);
    return { index, key, row, before };
  });
  if (missing.length > 1) return undefined;
  for (const [place, event] of missing) events[place] = { ...event, before: await rowBefore(context, event, begunAt) };
  return { events, until: page.until };
}

async function rowBefore(
  context: ServerContext,
  { key, index }: KeyEvent,
  begunAt: LogIndex,
): Promise<KvRow | undefined> {
  const recent = context.replica.fsm.changes.changeBefore(key, index, SEARCHED_MAX);
  if (recent?.kind === "put" && !replaysExcluded(context, [recent], begunAt)) return recent.row;
  const query = { table: KEYS_TABLE, key, afterIndex: index - 1, until: index, limit: 1 };
  const [change] = (await historyOf(context).changes(query)).changes;
  if (change === undefined) throw new ApiError("forgotten", "This server no longer has the previous value");
  return rejectErased(rowOf(change.before));
}

async function fromHistory(context: ServerContext, query: EventQuery): Promise<EventPage> {
  const { bounds, from, until } = query;
  const afterIndex = from - 1;
  const keys = isOneKey(bounds) ? { key: bounds.from } : { prefix: commonPrefix(bounds) };
  // A revision that is larger than the page is read again with higher limits.
  for (let times = 1; ; times *= 4) {
    const search = { table: KEYS_TABLE, ...keys, afterIndex, until, limit: PAGE * times, bytesMax: PAGE_BYTES * times };
    const { changes, hasMore } = await whileKnown(context, afterIndex, async () => historyOf(context).changes(search));
    const end = hasMore ? (changes.at(-1)?.index ?? from) - 1 : until;
    if (hasMore && end < (changes[0]?.index ?? from)) continue;
    return toPage(
      context,
      changes.filter(({ key }) => isWithin(key, bounds)),
      { ...query, until: end },
    );
  }
}

/** `changes` may continue after `until`. */
async function toPage(
  context: ServerContext,
  changes: readonly RowChange[],
  { until, wantsBefore }: EventQuery,
): Promise<EventPage> {
  const successors = successorsOf(changes);
  const events: KeyEvent[] = [];
  let size = 0;
  for (const change of changes) {
    const { index, key } = change;
    if (index > until) break;
    if (size >= PAGE_BYTES && index !== events.at(-1)?.index) return { events, until: index - 1 };
    const row = await writtenRow(context, change, successors.get(change));
    const event = { index, key, row, before: wantsBefore ? rejectErased(rowOf(change.before)) : undefined };
    events.push(event);
    size += sizeOf(event);
  }
  return { events, until };
}

/** The next change of the same key, for each change that has one. */
function successorsOf(changes: readonly RowChange[]): ReadonlyMap<RowChange, RowChange> {
  const [latest, successors] = [new Map<string, RowChange>(), new Map<RowChange, RowChange>()];
  for (const change of changes) {
    const name = byteText(change.key);
    const previous = latest.get(name);
    if (previous !== undefined) successors.set(previous, change);
    latest.set(name, change);
  }
  return successors;
}

/** The history stores a large value only with the change that replaces it. Searching for that is the last resort. */
async function writtenRow(context: ServerContext, change: RowChange, next?: RowChange): Promise<KvRow | undefined> {
  if (change.after !== "large") return rejectErased(rowOf(change.after));
  if (next !== undefined) return rejectErased(rowOf(next.before));
  const current = context.replica.fsm.kv.get(change.key);
  return current?.modifyIndex === change.index ? current : rejectErased(await rowAfter(context, change));
}

import type { TokenScope } from "../../../acl/index.ts";
import { badRequest, checkPrefix, type Caller, type ServerContext } from "../../../app/index.ts";
import { EMPTY_BYTES, keyText, RawJson, type LogIndex } from "../../../base/index.ts";
import {
  pairOfView,
  type KonsulFsm,
  type KvPage,
  type KvPair,
  type KvRange,
  type KvView,
  type OutputGate,
} from "../../../fsm/index.ts";
import { ageMsMaxOf, type IncrementalFields, type List } from "../lists.ts";
import type { Query } from "../query.ts";
import { ReadableNames } from "../readable.ts";
import { expiryFields, keyFields, listedFields, pastFields, withEphemeral, type KeyFields } from "./key-fields.ts";
import { expiringKeys, previews, search, treeLevel } from "./kv-browse.ts";
import { prefixSizes } from "./prefix-sizes.ts";
import { visibleKeys, type VisibleKeys } from "./visible-keys.ts";

/** Limits the values in a page of a snapshot, so that one server can forward the page to another. */
const FORWARDED_BYTES_MAX = 1024 * 1024;

const BATCH_BYTES = 16 * 1024;
/** What an item takes besides its value. */
const ITEM_BYTES = 100;

/** Whether the response has only key names. Every other form reveals something about the values. */
export function listsOnlyNames(query: Query): boolean {
  if (query.has("search") || query.flag("ending") || query.flag("sizes")) return false;
  return query.flag("folders") || (query.flag("keys") && !query.flag("rows"));
}

interface KeyListOptions {
  /** The index of the snapshot that all pages share. */
  readonly at: LogIndex | undefined;
  /** Its permissions filter the list with `?readable`. */
  readonly caller: Caller;
}

/** The list of keys that the parameters select. @throws ApiError */
export function keyList(
  context: ServerContext,
  query: Query,
  { at, caller }: KeyListOptions,
): List & { readonly prefix: Uint8Array } {
  const prefix = checkPrefix(query.key("prefix") ?? EMPTY_BYTES);
  const limit = query.integer("limit", { min: 1, max: 10_000 }) ?? context.limits.page;
  const after = query.key("after");
  const isPartial = query.flag("readable");
  const reach = isPartial ? { reach: () => caller.reach("kv") } : {};
  const list = { prefix, scopes: [{ prefix }], ageMsMax: ageMsMaxOf(query), ...reach };
  const { kv } = context.replica.fsm;
  const browse = (show: (keys: VisibleKeys, gate: OutputGate) => IncrementalFields): List["fields"] =>
    function* (gate, held) {
      const all = kv.moment();
      yield* show(held === undefined ? all : yield* visibleKeys(all, new ReadableNames(held, "kv")), gate);
    };
  const wanted = query.raw("search");
  if (wanted !== undefined) {
    const { clock } = context;
    const fields = browse((keys, gate) => search(keys, prefix, { wanted, limit, after, clock, gate }));
    return { ...list, fields, isOfNow: true };
  }
  if (query.flag("ending")) {
    const fields = (gate: OutputGate, held: TokenScope | undefined): IncrementalFields => {
      const names = held && new ReadableNames(held, "kv");
      return expiringKeys(context.replica.fsm, {
        prefix,
        limit,
        gate,
        isVisible: (name) => names?.allows(name) ?? true,
      });
    };
    return { ...list, fields };
  }
  if (query.flag("sizes")) return { ...list, fields: browse((keys, gate) => prefixSizes(keys, prefix, gate)) };
  if (query.flag("folders")) return { ...list, fields: browse((keys, gate) => treeLevel(keys, prefix, gate)) };
  if (query.flag("rows")) {
    const offset = query.integer("offset", { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? 0;
    return { ...list, fields: browse((keys, gate) => previews(keys, prefix, { offset, limit, gate })) };
  }
  if (isPartial) throw badRequest("readable", "requires folders, rows, sizes, ending or search");
  const range = {
    prefix,
    limit,
    ...(after === undefined ? {} : { after }),
    ...(at === undefined ? {} : { bytesMax: FORWARDED_BYTES_MAX }),
  };
  const page = { ...range, hasValues: !query.flag("keys"), at };
  return { ...list, fields: (gate) => pageOf(context, page, gate), isOfNow: at !== undefined };
}

interface Page extends KvRange {
  readonly hasValues: boolean;
  /**
   * Undefined: the current state. 0: the same, and its snapshot is kept for the next pages. Otherwise that snapshot's
   * index.
   */
  readonly at: LogIndex | undefined;
}

function* pageOf(
  { replica, pagingSnapshots }: ServerContext,
  { hasValues, at, ...range }: Page,
  gate: OutputGate,
): IncrementalFields {
  const { fsm, retractions } = replica;
  const index = at === 0 ? fsm.stateIndex : at;
  const snapshot = at === undefined || at === 0 ? fsm.kv.moment() : pagingSnapshots.at(at);
  let next: Uint8Array | undefined;
  const entryOf = (view: KvView): KeyFields | null => {
    const mayBeErased = at !== undefined && at > 0 && retractions.hasErasure(at);
    if (view.lease === undefined && !mayBeErased) return withEphemeral(fsm, listedFields(view, gate));
    const pair = pairOfView(view);
    if (mayBeErased && retractions.affectsRow(at, pair)) return pastFields(keyText(pair.key), "erased", gate);
    return entryFields(fsm, pair, gate);
  };
  const items = function* (): Generator<RawJson> {
    next = yield* hasValues
      ? inBatches(snapshot.views(range), entryOf, ({ value }) => value.to - value.from)
      : inBatches(
          snapshot.names(range),
          (key) => gate.keyName(key),
          ({ length }) => length,
        );
  };
  yield [hasValues ? "entries" : "keys", items()];
  if (next !== undefined) yield ["next", gate.keyName(next)];
  if (index === undefined) return;
  yield ["at", index];
  // A list that fits on one page needs no snapshot.
  if (at === 0 && next !== undefined) pagingSnapshots.keep(index, snapshot);
}

/** Serializes several items of a page in each step, as a step costs more than a small item. */
function* inBatches<Item>(
  page: KvPage<Item>,
  show: (item: Item) => unknown,
  sizeOf: (item: Item) => number,
): Generator<RawJson, Uint8Array | undefined> {
  let step = page.next();
  while (step.done !== true) {
    const batch: unknown[] = [];
    for (let bytes = 0; step.done !== true && bytes < BATCH_BYTES; step = page.next()) {
      bytes += sizeOf(step.value) + ITEM_BYTES;
      batch.push(show(step.value));
    }
    yield new RawJson(JSON.stringify(batch).slice(1, -1));
  }
  return step.value;
}

function entryFields(fsm: KonsulFsm, { key, row }: KvPair, gate: OutputGate): KeyFields {
  const fields = withEphemeral(fsm, keyFields(keyText(key), row, gate));
  if (row.lease === undefined) return fields;
  // A later page may show a row whose lease has expired since, or was replaced by a new write of the key.
  const current = fsm.leases.get(row.lease) === undefined ? fsm.kv.get(key) : row;
  return { ...fields, expires: null, ...(current && expiryFields(fsm, current)) };
}

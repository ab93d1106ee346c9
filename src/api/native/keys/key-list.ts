import type { TokenScope } from "../../../acl/index.ts";
import { badRequest, checkPrefix, type Caller, type ServerContext } from "../../../app/index.ts";
import { EMPTY_BYTES, keyText, type LogIndex } from "../../../base/index.ts";
import type { KonsulFsm, KvPair, KvRange, OutputGate } from "../../../fsm/index.ts";
import { ageMsMaxOf, type IncrementalFields, type List } from "../lists.ts";
import type { Query } from "../query.ts";
import { ReadableNames } from "../readable.ts";
import { expiryFields, keyFields, pastFields, type KeyFields } from "./key-fields.ts";
import { expiringKeys, previews, search, treeLevel } from "./kv-browse.ts";
import { prefixSizes } from "./prefix-sizes.ts";
import { visibleKeys, type VisibleKeys } from "./visible-keys.ts";

/** Limits the values in a page of a snapshot, so that one server can forward the page to another. */
const FORWARDED_BYTES_MAX = 1024 * 1024;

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
  const items = function* (): Generator {
    const page = hasValues ? snapshot.pairs(range) : snapshot.names(range);
    let step = page.next();
    for (; step.done !== true; step = page.next()) {
      const { value } = step;
      if (value instanceof Uint8Array) yield gate.keyName(value);
      else if (at !== undefined && at > 0 && retractions.affectsRow(at, value))
        yield pastFields(keyText(value.key), "erased", gate);
      else yield entryFields(fsm, value, gate);
    }
    next = step.value;
  };
  yield [hasValues ? "entries" : "keys", items()];
  if (next !== undefined) yield ["next", gate.keyName(next)];
  if (index === undefined) return;
  yield ["at", index];
  // A list that fits on one page needs no snapshot.
  if (at === 0 && next !== undefined) pagingSnapshots.keep(index, snapshot);
}

function entryFields(fsm: KonsulFsm, { key, row }: KvPair, gate: OutputGate): KeyFields {
  const fields = keyFields(keyText(key), row, gate);
  if (row.lease === undefined) return fields;
  // A later page may show a row whose lease has expired since, or was replaced by a new write of the key.
  const current = fsm.leases.get(row.lease) === undefined ? fsm.kv.get(key) : row;
  return { ...fields, expires: null, ...(current && expiryFields(fsm, current)) };
}

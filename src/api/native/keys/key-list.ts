import type { Reach } from "../../../acl/index.ts";
import { badRequest, checkPrefix, type Caller, type ServerContext } from "../../../app/index.ts";
import { fromUtf8, utf8, type LogIndex } from "../../../base/index.ts";
import type { KonsulFsm, KvPair, KvRange, OutputGate } from "../../../fsm/index.ts";
import { ageMsMaxOf, type FieldsInSteps, type List } from "../lists.ts";
import type { Query } from "../query.ts";
import { ReadableNames } from "../readable.ts";
import { expiryFields, keyFields, type KeyFields } from "./key-fields.ts";
import { ending, folders, rows, search } from "./kv-browse.ts";
import { seenKeys, type SeenKeys } from "./seen-keys.ts";

/** The most that the values in a page of a moment take, so that one server can hand the page to another. */
const HANDED_BYTES_MAX = 1024 * 1024;

/** Whether the answer to these parameters names keys alone. Every other form shows something of their values. */
export function isOfNames(query: Query): boolean {
  if (query.text("search") !== undefined || query.flag("ending")) return false;
  return query.flag("folders") || (query.flag("keys") && !query.flag("rows"));
}

interface KeyListTerms {
  /** The moment that the pages share. */
  readonly at: LogIndex | undefined;
  /** Whose rights decide with `?readable`. */
  readonly caller: Caller;
}

/** The keys that the parameters ask for. @throws ApiError */
export function keyList(
  context: ServerContext,
  query: Query,
  { at, caller }: KeyListTerms,
): List & { readonly prefix: Uint8Array } {
  const prefix = checkPrefix(query.text("prefix") ?? utf8(""));
  const limit = query.integer("limit", { min: 1, max: 10_000 }) ?? context.limits.page;
  const after = query.text("after");
  const isPartial = query.flag("readable");
  const reach = isPartial ? { reach: () => caller.reach("kv") } : {};
  const list = { prefix, scopes: [{ prefix }], ageMsMax: ageMsMaxOf(query), ...reach };
  const { kv } = context.replica.fsm;
  const browse = (show: (keys: SeenKeys, gate: OutputGate) => FieldsInSteps): List["fields"] =>
    function* (gate, held) {
      const all = kv.moment();
      yield* show(held === undefined ? all : yield* seenKeys(all, new ReadableNames(held, "kv")), gate);
    };
  const wanted = query.text("search");
  if (wanted !== undefined) {
    const { clock } = context;
    const fields = browse((keys, gate) =>
      search(keys, prefix, { wanted: fromUtf8(wanted), limit, after, clock, gate }),
    );
    return { ...list, fields, isOfNow: true };
  }
  if (query.flag("ending")) {
    const fields = (gate: OutputGate, held: Reach | undefined): FieldsInSteps => {
      const names = held && new ReadableNames(held, "kv");
      return ending(context.replica.fsm, { prefix, limit, gate, isSeen: (name) => names?.allows(name) ?? true });
    };
    return { ...list, fields };
  }
  if (query.flag("folders")) return { ...list, fields: browse((keys, gate) => folders(keys, prefix, gate)) };
  if (query.flag("rows")) {
    const offset = query.integer("offset", { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? 0;
    return { ...list, fields: browse((keys, gate) => rows(keys, prefix, { offset, limit, gate })) };
  }
  if (isPartial) throw badRequest("readable", "goes with folders, rows, ending or search alone");
  const range = {
    prefix,
    limit,
    ...(after === undefined ? {} : { after }),
    ...(at === undefined ? {} : { bytesMax: HANDED_BYTES_MAX }),
  };
  const page = { ...range, hasValues: !query.flag("keys"), at };
  return { ...list, fields: (gate) => pageOf(context, page, gate), isOfNow: at !== undefined };
}

interface Page extends KvRange {
  readonly hasValues: boolean;
  /** Undefined: as the keys are now. 0: the same, and the pages to come show this moment, too. Else its index. */
  readonly at: LogIndex | undefined;
}

function* pageOf(
  { replica, kvMoments }: ServerContext,
  { hasValues, at, ...range }: Page,
  gate: OutputGate,
): FieldsInSteps {
  const { fsm } = replica;
  const index = at === 0 ? fsm.stateIndex : at;
  const moment = at === undefined || at === 0 ? fsm.kv.moment() : kvMoments.at(at);
  let next: Uint8Array | undefined;
  const items = function* (): Generator {
    const page = hasValues ? moment.pairs(range) : moment.names(range);
    let step = page.next();
    for (; step.done !== true; step = page.next()) {
      const { value } = step;
      yield value instanceof Uint8Array ? gate.keyName(value) : entryFields(fsm, value, gate);
    }
    next = step.value;
  };
  yield [hasValues ? "entries" : "keys", items()];
  if (next !== undefined) yield ["next", gate.keyName(next)];
  if (index === undefined) return;
  yield ["at", index];
  // A list that fits one page needs no moment.
  if (at === 0 && next !== undefined) kvMoments.keep(index, moment);
}

function entryFields(fsm: KonsulFsm, { key, row }: KvPair, gate: OutputGate): KeyFields {
  const fields = keyFields(fromUtf8(key), row, gate);
  if (row.lease === undefined) return fields;
  // A later page may show a row whose lease has expired since, or was replaced by a new write of the key.
  const current = fsm.leases.get(row.lease) === undefined ? fsm.kv.get(key) : row;
  return { ...fields, expires: null, ...(current && expiryFields(fsm, current)) };
}

// The handlers that list the keys under a prefix.
import type { TokenScope } from "../../../acl/index.ts";
import { keysAt, type ServerContext } from "../../../app/index.ts";
import { keyText, prefixText, type LogIndex } from "../../../base/index.ts";
import type { OutputGate } from "../../../fsm/index.ts";
import { keysUnder } from "../../../replica/index.ts";
import { ageMsMaxOf, listResponse, type IncrementalFields, type List } from "../lists.ts";
import { indexParameter } from "../past/time-parameter.ts";
import { toList, toListValues } from "../permissions.ts";
import { indexAtOf, prepareKeyRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import { ReadableNames, requireAnyReadable } from "../readable.ts";
import type { Call } from "../route.ts";
import type { KEY_NAME_PAGE, KEY_PAGE } from "../schemas/keys.ts";
import { pastFields } from "./key-fields.ts";
import { entryFields, pageOf } from "./key-page.ts";
import { expiringKeys, previews, search, treeLevel } from "./kv-browse.ts";
import { prefixSizes } from "./prefix-sizes.ts";
import { remotePage } from "./remote-page.ts";
import { visibleKeys, type VisibleKeys } from "./visible-keys.ts";

/** A list that `?readable` filters by the caller's permissions. */
interface View extends Pick<List, "fields" | "isOfNow"> {
  /** What a caller is told to lack if it can read nothing under the prefix. */
  readonly needs: typeof toList;
}

export async function searchKeys(context: ServerContext, call: Call, query: Query): Promise<Response> {
  const prefix = query.prefix();
  const terms = { wanted: query.raw("search") ?? "", limit: limitOf(context, query), after: query.key("after") };
  const fields = ofVisibleKeys(context, (keys, gate) => search(keys, prefix, { ...terms, clock: context.clock, gate }));
  return viewResponse(context, call, query, { fields, isOfNow: true, needs: toListValues });
}

export async function listExpiring(context: ServerContext, call: Call, query: Query): Promise<Response> {
  const range = { prefix: query.prefix(), limit: limitOf(context, query) };
  const fields = (gate: OutputGate, held: TokenScope | undefined): IncrementalFields => {
    const names = held && new ReadableNames(held, "kv");
    return expiringKeys(context.replica.fsm, { ...range, gate, isVisible: (name) => names?.allows(name) ?? true });
  };
  return viewResponse(context, call, query, { fields, needs: toListValues });
}

export async function listSizes(context: ServerContext, call: Call, query: Query): Promise<Response> {
  const prefix = query.prefix();
  const fields = ofVisibleKeys(context, (keys, gate) => prefixSizes(keys, prefix, gate));
  return viewResponse(context, call, query, { fields, needs: toListValues });
}

export async function listFolders(context: ServerContext, call: Call, query: Query): Promise<Response> {
  const prefix = query.prefix();
  const fields = ofVisibleKeys(context, (keys, gate) => treeLevel(keys, prefix, gate));
  return viewResponse(context, call, query, { fields, needs: toList });
}

export async function listRows(context: ServerContext, call: Call, query: Query): Promise<Response> {
  const prefix = query.prefix();
  const limit = limitOf(context, query);
  const offset = query.integer("offset", { min: 0, max: Number.MAX_SAFE_INTEGER }) ?? 0;
  const fields = ofVisibleKeys(context, (keys, gate) => previews(keys, prefix, { offset, limit, gate }));
  return viewResponse(context, call, query, { fields, needs: toListValues });
}

export async function listNames(
  context: ServerContext,
  call: Call<typeof KEY_NAME_PAGE>,
  query: Query,
): Promise<Response> {
  const page = await findPage(context, call, query, { hasValues: false });
  if (page instanceof Response) return page;
  const { gate } = call.caller;
  const keys = page.pairs.map(({ key }) => gate.keyName(key));
  return call.respond.json({ keys, next: page.next && gate.keyName(page.next), at: page.at });
}

export async function listEntries(
  context: ServerContext,
  call: Call<typeof KEY_PAGE>,
  query: Query,
): Promise<Response> {
  const page = await findPage(context, call, query, { hasValues: true });
  if (page instanceof Response) return page;
  const { gate } = call.caller;
  const entries = page.pairs.map(({ key, row }) =>
    typeof row === "string"
      ? pastFields(keyText(key), row, gate)
      : entryFields(context.replica.fsm, { key, row }, gate),
  );
  return call.respond.json({ entries, next: page.next && gate.keyName(page.next), at: page.at });
}

/** The response, if a server has the page in its memory. Otherwise the page's rows from the history. */
async function findPage(
  context: ServerContext,
  call: Call,
  query: Query,
  { hasValues }: { readonly hasValues: boolean },
): Promise<Response | (Awaited<ReturnType<typeof keysAt>> & { readonly at: number })> {
  const prefix = query.prefix();
  const after = query.key("after");
  const range = { prefix, limit: limitOf(context, query), ...(after === undefined ? {} : { after }) };
  const ageMsMax = ageMsMaxOf(query);
  // A later page needs no quorum, even at a server that lags behind that of the first page.
  const index = indexAtOf(query);
  const isAhead = index !== undefined && index > context.replica.fsm.stateIndex;
  const early = isAhead ? await remotePage(context, call) : undefined;
  if (early !== undefined) return early;
  await prepareKeyRead(context, call, query, { prefix });
  const at = await indexParameter(context, query, "at");
  context.kvCounters.list.increase();
  if (at === undefined || at === 0 || context.pagingSnapshots.has(at)) {
    const isSpared = hasValues && at !== undefined && at > 0 ? await sparedKeys(context, at, range) : undefined;
    const page = { ...range, hasValues, at, isSpared };
    const fields = (gate: OutputGate): IncrementalFields => pageOf(context, page, gate);
    return listResponse(context, call, { scopes: [{ prefix }], ageMsMax, fields, isOfNow: at !== undefined });
  }
  // A time has no snapshot, and a server that lags would find another index for it.
  const remote = index === undefined || isAhead ? undefined : await remotePage(context, call);
  return remote ?? { ...(await keysAt(context, at, range)), at };
}

/**
 * An erasure spares the values that are current. If such a value is replaced later, only the history can tell it from
 * an erased one. Without a history, it counts as erased. Undefined: no key of the page is in doubt.
 */
async function sparedKeys(
  context: ServerContext,
  at: LogIndex,
  range: Parameters<typeof keysAt>[2],
): Promise<((key: Uint8Array) => boolean) | undefined> {
  const { fsm, retractions } = context.replica;
  const { stateIndex } = fsm;
  if (!retractions.affectsState(at, keysUnder(range.prefix))) return undefined;
  const page = await keysAt(context, at, range).catch(() => undefined);
  const spared = new Set(page?.pairs.filter(({ row }) => typeof row !== "string").map(({ key }) => keyText(key)));
  return (key) => spared.has(keyText(key)) && !retractions.hasErasure(stateIndex);
}

async function viewResponse(
  context: ServerContext,
  call: Call,
  query: Query,
  { needs, ...view }: View,
): Promise<Response> {
  const { caller } = call;
  const prefix = query.prefix();
  const list = { ...view, scopes: [{ prefix }], ageMsMax: ageMsMaxOf(query) };
  const isPartial = query.flag("readable");
  if (isPartial) await requireAnyReadable(caller, "kv", { prefix: prefixText(prefix), needs: needs(call) });
  await prepareKeyRead(context, call, query, { prefix });
  context.kvCounters.list.increase();
  return listResponse(context, call, isPartial ? { ...list, reach: () => caller.reach("kv") } : list);
}

/** The fields of a list over the keys that the permissions of its clients let them read. */
export function ofVisibleKeys(
  { replica }: ServerContext,
  show: (keys: VisibleKeys, gate: OutputGate) => IncrementalFields,
): List["fields"] {
  const { kv } = replica.fsm;
  return function* (gate, held) {
    const all = kv.moment();
    yield* show(held === undefined ? all : yield* visibleKeys(all, new ReadableNames(held, "kv")), gate);
  };
}

function limitOf({ limits }: ServerContext, query: Query): number {
  return query.integer("limit", { min: 1, max: 10_000 }) ?? limits.page;
}

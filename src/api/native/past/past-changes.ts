import {
  badRequest,
  checkKnown,
  checkPrefix,
  diffKeys,
  diffServices,
  diffValues,
  historyOf,
  isoOf,
  knownSince,
  pacer,
  permissionToSee,
  type Caller,
  type Context,
  type DiffQuery,
  type KeyDiff,
  type ServerContext,
} from "../../../app/index.ts";
import { EMPTY_BYTES, keyText, prefixText, type LogIndex } from "../../../base/index.ts";
import type { AclNeed, OutputGate } from "../../../fsm/index.ts";
import { outageFields, serviceChangeFields } from "../insight/outage-fields.ts";
import { pastFields, type KeyFields } from "../keys/key-fields.ts";
import type { Query } from "../query.ts";
import { ReadableNames } from "../readable.ts";
import type { Call } from "../route.ts";
import { countFields, lossFields } from "./count-changes.ts";
import { KINDS, listChanges } from "./list-changes.ts";
import { readableDifferences } from "./readable-differences.ts";
import { indexParameter, timeParameter } from "./time-parameter.ts";
import { authorOf } from "./versions.ts";

const LIMIT = { default: 200, max: 10_000 };

/** The changes between two points in time, newest first, or the differences between them. @throws ApiError */
export async function pastChanges(context: ServerContext, { caller, request }: Call, query: Query): Promise<KeyFields> {
  if (query.has("after")) throw badRequest("after", "does not go with a range of time: use since and until");
  const prefix = checkPrefix(query.key("prefix") ?? EMPTY_BYTES);
  if (query.flag("counts")) {
    const counts = await countFields(context, caller, countedSince(context, query));
    const last = timeParameter(context, query, "until");
    if (last?.kind !== "index") return counts;
    return { ...counts, losses: await lossFields(context, { prefix, until: last.index }, request.signal) };
  }
  const now = context.replica.fsm.stateIndex;
  const use = query.flag("differences") ? "difference" : "list";
  const since = await indexParameter(context, query, "since", use);
  const end = await indexParameter(context, query, "until", use);
  const until = Math.min(end ?? now, now);
  const limit = query.integer("limit", { min: 1, max: LIMIT.max }) ?? LIMIT.default;
  const kind = query.raw("kind") ?? "keys";
  if (!KINDS.has(kind)) throw badRequest("kind", `must be ${[...KINDS.keys()].join(", ")}: it is "${kind}"`);
  if (query.flag("outages")) {
    if (since === undefined) throw badRequest("since", "is required, as the start of the range");
    for (const name of ["by", "kind", "prefix", "differences", "from"])
      if (query.has(name)) throw badRequest(name, "does not go with outages");
    const known = await listStart(context, query, since);
    const fields = await outageFields(context, caller, query, { since: known, until, limit });
    return known === since ? fields : { ...fields, is_complete: false };
  }
  if (query.has("with_changes")) throw badRequest("with_changes", "requires outages");
  if (query.has("service")) return serviceChangeFields(context, caller, query, { afterIndex: since ?? 0, until });
  if (query.flag("differences")) {
    if (since === undefined) throw badRequest("since", "is required, as the start of the range");
    for (const name of ["by", "filter"]) if (query.has(name)) throw badRequest(name, "does not go with differences");
    if (end !== undefined) checkOrder(context, query, { since, until: end });
    if (kind !== "keys") return catalogDifferences(context, caller, { since, until });
    const between = { since, until, prefix, from: query.key("from") ?? prefix, limit };
    if (query.flag("readable")) {
      if (!query.flag("brief")) throw badRequest("readable", "requires brief with differences");
      return readableDifferenceFields(context, caller, between);
    }
    await demandKeys(caller, prefix);
    return differenceFields(context, between, query.flag("brief"), caller.gate);
  }
  // The history also names deleted keys, so the client needs permission for the whole prefix.
  if (kind === "keys" && !query.flag("readable")) await demandKeys(caller, prefix);
  const isKnown = since !== undefined && (await listStart(context, query, since)) === since;
  const [by, text] = [query.raw("by"), query.raw("filter")?.toLowerCase() ?? ""];
  const filter = { ...(by === undefined ? {} : { by }), ...(prefix.length === 0 ? {} : { prefix }) };
  const found = await listChanges(context, caller, { ...filter, afterIndex: since ?? 0, until, kind, text, limit });
  return { ...found, is_complete: found.next === undefined && isKnown };
}

/**
 * The index from which a list has no gaps. A time before that gives an incomplete list, an index an error.
 * @throws ApiError
 */
async function listStart(context: ServerContext, query: Query, since: LogIndex): Promise<LogIndex> {
  if (timeParameter(context, query, "since")?.kind === "index") await checkKnown(context, since);
  return Math.max(since, knownSince(await historyOf(context).state()));
}

/** Two times may have the same index, so they are compared themselves. @throws ApiError */
function checkOrder(context: Context, query: Query, indexes: Readonly<Record<"since" | "until", LogIndex>>): void {
  const [since, until] = [timeParameter(context, query, "since"), timeParameter(context, query, "until")];
  const areTimes = since?.kind === "time" && until?.kind === "time";
  if (areTimes ? since.timeMs <= until.timeMs : indexes.since <= indexes.until) return;
  const [start, end] = areTimes
    ? [isoOf(since.timeMs), isoOf(until.timeMs)]
    : [`index ${indexes.since}`, `index ${indexes.until}`];
  throw badRequest("since", `is after until: the range would start at ${start} and end at ${end}. Swap them`);
}

function countedSince(context: Context, query: Query): number {
  const since = timeParameter(context, query, "since");
  if (since?.kind === "index") throw badRequest("since", "must be a time with counts, not an index");
  return since?.timeMs ?? context.clock.wall() - 86_400_000;
}

async function demandKeys(caller: Caller, prefix: Uint8Array): Promise<void> {
  const scope = { prefix: prefixText(prefix) };
  await caller.demand(
    (["list", "read"] as const).map((capability): AclNeed => ({ resource: "kv", capability, scope })),
  );
}

async function differenceFields(
  context: ServerContext,
  between: DiffQuery,
  isBrief: boolean,
  gate: OutputGate,
): Promise<KeyFields> {
  const { found, next } = await diffKeys(context, between);
  const shown: KeyFields[] = [];
  const pause = pacer(context.clock);
  for (const one of found) {
    await pause();
    shown.push(isBrief ? briefFields(context, one, gate) : wholeFields(one, gate));
  }
  const { since, until } = between;
  return { differences: shown, ...(next === undefined ? {} : { next: gate.keyName(next) }), since, until };
}

/** `next` is a readable key too, so that it reveals no other. */
async function readableDifferenceFields(
  context: ServerContext,
  caller: Caller,
  between: DiffQuery,
): Promise<KeyFields> {
  const { since, until, limit } = between;
  const { gate } = caller;
  const differences: KeyFields[] = [];
  const pause = pacer(context.clock);
  for await (const one of readableDifferences(context, between, new ReadableNames(caller.reach("kv"), "kv"))) {
    await pause();
    if (differences.length === limit) return { differences, next: gate.keyName(one.key), since, until };
    differences.push(briefFields(context, one, gate));
  }
  return { differences, since, until };
}

function wholeFields({ key, before, after, beforeTtlMs, afterTtlMs }: KeyDiff, gate: OutputGate): KeyFields {
  return {
    key: gate.key(keyText(key)),
    before: pastFields(keyText(key), before, gate, beforeTtlMs),
    after: pastFields(keyText(key), after, gate, afterTtlMs),
  };
}

function briefFields(context: ServerContext, { key, before, after, ...change }: KeyDiff, gate: OutputGate): KeyFields {
  return {
    key: gate.key(keyText(key)),
    ...diffValues(before, after),
    index: change.index,
    ...authorOf(context, change),
  };
}

/** The differences of the services and machines that the client can read. */
async function catalogDifferences(
  context: ServerContext,
  caller: Caller,
  span: { readonly since: LogIndex; readonly until: LogIndex },
): Promise<KeyFields> {
  await caller.demand([]);
  const found = await diffServices(context, span);
  const { gate } = caller;
  const shown = found.filter((one) => caller.may(permissionToSee({ ...one, kind: "" })));
  for (const { of, name } of shown) if (of === "services") gate.service(name);
  return { differences: shown, ...span };
}

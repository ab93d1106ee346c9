// The handlers of `/changes` that compare two points in time.
import {
  badRequest,
  diffKeys,
  diffServices,
  diffValues,
  isoOf,
  pacer,
  permissionToSee,
  type Caller,
  type Context,
  type DiffQuery,
  type KeyDiff,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { keyText, type LogIndex } from "../../../base/index.ts";
import type { OutputGate } from "../../../fsm/index.ts";
import { readOnlyField } from "../insight/change-fields.ts";
import { pastFields } from "../keys/key-fields.ts";
import { toListValues } from "../permissions.ts";
import type { Query } from "../query.ts";
import { ReadableNames } from "../readable.ts";
import type { Call } from "../route.ts";
import type { BRIEF_DIFFERENCES, CATALOG_DIFFERENCES, KEY_DIFFERENCES } from "../schemas/changes.ts";
import { limitOf, objectKindOf, rangeOf } from "./change-range.ts";
import { readableDifferences } from "./readable-differences.ts";
import { timeParameter } from "./time-parameter.ts";
import { authorOf } from "./versions.ts";

type Span = Readonly<Record<"since" | "until", LogIndex>>;
type WholeDifference = ValueOf<typeof KEY_DIFFERENCES>["differences"][number];
type BriefDifference = ValueOf<typeof BRIEF_DIFFERENCES>["differences"][number];

interface Differences<Item> extends Span {
  readonly differences: readonly Item[];
  readonly next?: string | undefined;
}

export async function wholeDifferences(
  context: ServerContext,
  call: Call<typeof KEY_DIFFERENCES | typeof CATALOG_DIFFERENCES>,
  query: Query,
): Promise<Response> {
  const { caller, respond } = call;
  const between = await comparisonOf(context, query);
  if (objectKindOf(query) === "keys") {
    await caller.demand(toListValues(call));
    return respond.json(await differenceFields(context, between, caller.gate, (one) => wholeFields(one, caller.gate)));
  }
  const ofKeys = ["prefix", "from", "limit"].find((name) => query.has(name));
  if (ofKeys !== undefined) throw badRequest(ofKeys, "applies only to the differences of keys");
  return respond.json(await catalogDifferences(context, caller, { since: between.since, until: between.until }));
}

export async function briefDifferences(
  context: ServerContext,
  call: Call<typeof BRIEF_DIFFERENCES>,
  query: Query,
): Promise<Response> {
  const { caller, respond } = call;
  const between = await comparisonOf(context, query);
  if (objectKindOf(query) !== "keys") throw badRequest("brief", "applies only to the differences of keys");
  if (query.flag("readable")) return respond.json(await readableDifferenceFields(context, caller, between));
  await caller.demand(toListValues(call));
  return respond.json(
    await differenceFields(context, between, caller.gate, (one) => briefFields(context, one, caller)),
  );
}

/** @throws ApiError */
async function comparisonOf(context: ServerContext, query: Query): Promise<DiffQuery & Span> {
  const prefix = query.prefix();
  const { since, until, end } = await rangeOf(context, query, "difference");
  if (end !== undefined) checkOrder(context, query, { since, until: end });
  return { since, until, prefix, from: query.key("from") ?? prefix, limit: limitOf(query) };
}

/** Two times may have the same index, so they are compared themselves. @throws ApiError */
function checkOrder(context: Context, query: Query, indexes: Span): void {
  const [since, until] = [timeParameter(context, query, "since"), timeParameter(context, query, "until")];
  const areTimes = since?.kind === "time" && until?.kind === "time";
  if (areTimes ? since.timeMs <= until.timeMs : indexes.since <= indexes.until) return;
  const [start, end] = areTimes
    ? [isoOf(since.timeMs), isoOf(until.timeMs)]
    : [`index ${indexes.since}`, `index ${indexes.until}`];
  throw badRequest("since", `is after until: the range would start at ${start} and end at ${end}. Swap them`);
}

async function differenceFields<Item>(
  context: ServerContext,
  between: DiffQuery & Span,
  gate: OutputGate,
  show: (one: KeyDiff) => Item,
): Promise<Differences<Item>> {
  const { found, next } = await diffKeys(context, between);
  const differences: Item[] = [];
  const pause = pacer(context.clock);
  for (const one of found) {
    await pause();
    differences.push(show(one));
  }
  const { since, until } = between;
  return { differences, next: next && gate.keyName(next), since, until };
}

/** `next` is a readable key too, so that it reveals no other. */
async function readableDifferenceFields(
  context: ServerContext,
  caller: Caller,
  between: DiffQuery & Span,
): Promise<Differences<BriefDifference>> {
  const { since, until, limit } = between;
  const { gate } = caller;
  const differences: BriefDifference[] = [];
  const pause = pacer(context.clock);
  for await (const one of readableDifferences(context, between, new ReadableNames(caller.reach("kv"), "kv"))) {
    await pause();
    if (differences.length === limit) return { differences, next: gate.keyName(one.key), since, until };
    differences.push(briefFields(context, one, caller));
  }
  return { differences, since, until };
}

function wholeFields({ key, before, after, beforeTtlMs, afterTtlMs }: KeyDiff, gate: OutputGate): WholeDifference {
  return {
    key: gate.key(keyText(key)),
    before: before === undefined ? null : pastFields(keyText(key), before, gate, beforeTtlMs),
    after: after === undefined ? null : pastFields(keyText(key), after, gate, afterTtlMs),
  };
}

function briefFields(
  context: ServerContext,
  { key, before, after, ...change }: KeyDiff,
  caller: Caller,
): BriefDifference {
  return {
    key: caller.gate.key(keyText(key)),
    ...diffValues(before, after),
    index: change.index,
    ...readOnlyField(caller, keyText(key)),
    ...authorOf(context, change),
  };
}

/** The differences of the services and machines that the client can read. */
async function catalogDifferences(
  context: ServerContext,
  caller: Caller,
  span: Span,
): Promise<ValueOf<typeof CATALOG_DIFFERENCES>> {
  await caller.demand([]);
  const found = await diffServices(context, span);
  const { gate } = caller;
  const shown = found.filter((one) => caller.may(permissionToSee({ ...one, kind: "" })));
  for (const { of, name } of shown) if (of === "services") gate.service(name);
  return { differences: shown, ...span };
}

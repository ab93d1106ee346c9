// The handlers of `/changes` that list or count what happened between two points in time.
import { badRequest, checkKnown, historyOf, knownSince, type Context, type ServerContext } from "../../../app/index.ts";
import type { LogIndex } from "../../../base/index.ts";
import { outageFields, serviceChangeFields } from "../insight/outage-fields.ts";
import { toListValues } from "../permissions.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { CHANGE_COUNTS, CHANGE_PAGE, OUTAGES, SERVICE_KEY_CHANGES } from "../schemas/changes.ts";
import { limitOf, objectKindOf, rangeOf } from "./change-range.ts";
import { countFields, lossFields } from "./count-changes.ts";
import { listChanges } from "./list-changes.ts";
import { timeParameter } from "./time-parameter.ts";

export async function changeCounts(
  context: ServerContext,
  call: Call<typeof CHANGE_COUNTS>,
  query: Query,
): Promise<Response> {
  const prefix = query.prefix();
  const last = timeParameter(context, query, "until");
  if (last?.kind === "time") throw badRequest("until", "must be an index with counts, not a time");
  const counts = await countFields(context, call.caller, countedSince(context, query));
  const losses = last && (await lossFields(context, { prefix, until: last.index }, call.request.signal));
  return call.respond.json({ ...counts, losses });
}

export async function outages(context: ServerContext, call: Call<typeof OUTAGES>, query: Query): Promise<Response> {
  const { since, until } = await rangeOf(context, query, "list");
  const limit = limitOf(query);
  const known = await listStart(context, query, since);
  const fields = await outageFields(context, call.caller, query, { since: known, until, limit });
  return call.respond.json(known === since ? fields : { ...fields, is_complete: false });
}

export async function serviceChanges(
  context: ServerContext,
  call: Call<typeof SERVICE_KEY_CHANGES>,
  query: Query,
): Promise<Response> {
  const { since, until } = await rangeOf(context, query, "list");
  return call.respond.json(await serviceChangeFields(context, call.caller, query, { afterIndex: since, until }));
}

export async function changePage(
  context: ServerContext,
  call: Call<typeof CHANGE_PAGE>,
  query: Query,
): Promise<Response> {
  const prefix = query.prefix();
  const { since, until } = await rangeOf(context, query, "list");
  const limit = limitOf(query);
  const kind = objectKindOf(query);
  // The history also names deleted keys, so the client needs permission for the whole prefix.
  if (kind === "keys" && !query.flag("readable")) await call.caller.demand(toListValues(call));
  const isKnown = query.has("since") && (await listStart(context, query, since)) === since;
  const by = query.raw("by");
  const text = query.raw("filter")?.toLowerCase() ?? "";
  const filter = { ...(by === undefined ? {} : { by }), ...(prefix.length === 0 ? {} : { prefix }) };
  const found = await listChanges(context, call.caller, { ...filter, afterIndex: since, until, kind, text, limit });
  return call.respond.json({ ...found, is_complete: found.next === undefined && isKnown });
}

/**
 * The index from which a list has no gaps. A time before that gives an incomplete list, an index an error.
 * @throws ApiError
 */
async function listStart(context: ServerContext, query: Query, since: LogIndex): Promise<LogIndex> {
  if (timeParameter(context, query, "since")?.kind === "index") await checkKnown(context, since);
  return Math.max(since, knownSince(await historyOf(context).state()));
}

function countedSince(context: Context, query: Query): number {
  const since = timeParameter(context, query, "since");
  if (since?.kind === "index") throw badRequest("since", "must be a time with counts, not an index");
  return since?.timeMs ?? context.clock.wall() - 86_400_000;
}

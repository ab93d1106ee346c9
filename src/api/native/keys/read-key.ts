// The handlers that read one key.
import {
  ApiError,
  formatDuration,
  keyAt,
  rejectErased,
  ttlOf,
  type Context,
  type ServerContext,
} from "../../../app/index.ts";
import type { KvRow } from "../../../fsm/index.ts";
import { indexParameter } from "../past/time-parameter.ts";
import { versionsOf } from "../past/versions.ts";
import { prepareKeyRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import type { KEY_VERSIONS } from "../schemas/history.ts";
import type { KEY_ENTRY } from "../schemas/keys.ts";
import type { KeyCall } from "./key-call.ts";
import { expiryFields, keyFields, withEphemeral, type KeyFields } from "./key-fields.ts";
import { prepareQueuedRead } from "./queued-read.ts";

type ReadCall = KeyCall<typeof KEY_ENTRY>;

export const VERSION_COUNT = { default: 20, max: 1000 };

export function getKey(context: ServerContext, call: ReadCall, query: Query): Response | Promise<Response> {
  const pending = prepareKeyRead(context, call, query, { key: call.key });
  return pending === undefined
    ? currentResponse(context, call, query)
    : pending.then(() => currentResponse(context, call, query));
}

export async function getKeyInTurn(context: ServerContext, call: ReadCall, query: Query): Promise<Response> {
  await prepareQueuedRead(context, call, query);
  return currentResponse(context, call, query);
}

export async function getPastKey(context: ServerContext, call: ReadCall, query: Query): Promise<Response> {
  await prepareKeyRead(context, call, query, { key: call.key });
  context.kvCounters.get.increase();
  const at = (await indexParameter(context, query, "at")) ?? 0;
  const row = rejectErased(await keyAt(context, call.key, at));
  if (row === undefined || query.flag("raw")) return rowResponse(context, call, row, query);
  // The version's lease may have ended, and a revert brings its TTL back all the same.
  const ttlMs = await ttlOf(context, row, at);
  const fields = entryOf(context, call, row);
  return call.respond.json(ttlMs === undefined ? fields : { ...fields, ttl: formatDuration(ttlMs) });
}

export async function getVersions(
  context: ServerContext,
  call: KeyCall<typeof KEY_VERSIONS>,
  query: Query,
): Promise<Response> {
  await prepareKeyRead(context, call, query, { key: call.key });
  context.kvCounters.get.increase();
  const limit = query.integer("limit", { min: 1, max: VERSION_COUNT.max }) ?? VERSION_COUNT.default;
  const found = await versionsOf(context, call.key, { limit, isBrief: query.flag("brief"), gate: call.caller.gate });
  return call.respond.json({ key: call.keyText, ...found });
}

function currentResponse(context: ServerContext, call: ReadCall, query: Query): Response {
  context.kvCounters.get.increase();
  return rowResponse(context, call, context.replica.fsm.kv.get(call.key), query);
}

function rowResponse(context: Context, call: ReadCall, row: KvRow | undefined, query: Query): Response {
  const { keyText, respond } = call;
  if (row === undefined) throw new ApiError("not_found", "There is no such key", { fields: { key: keyText } });
  if (query.flag("raw")) {
    call.caller.gate.key(keyText);
    const headers = { "X-Konsul-Modify-Index": String(row.modifyIndex), "X-Konsul-Flags": String(row.flags) };
    return respond.bytes(row.value, { type: "application/octet-stream", headers });
  }
  return respond.json(entryOf(context, call, row));
}

function entryOf({ replica }: Context, { keyText, caller }: ReadCall, row: KvRow): KeyFields {
  const fields = withEphemeral(replica.fsm, keyFields(keyText, row, caller.gate));
  return row.lease === undefined ? fields : { ...fields, ...expiryFields(replica.fsm, row) };
}

import {
  ApiError,
  badRequest,
  checkKey,
  checkPrefix,
  checkWrittenKey,
  keyAt,
  putOnLease,
  putWithTtl,
  rejectErased,
  resultOf,
  write,
  uncancellable,
  writeOptionsOf,
  type Context,
  type ServerContext,
  type WriteCall,
} from "../../../app/index.ts";
import { EMPTY_BYTES, prefixText } from "../../../base/index.ts";
import { KEYS_DELETED_IN_STEP, type AclNeed, type KvCommand, type KvResult, type KvRow } from "../../../fsm/index.ts";
import { parameter, type QueryParameter } from "../../http/index.ts";
import { contentTypeHint, parseFlags, readValue } from "../bodies/body.ts";
import { jsonBody, KEY_REQUEST } from "../bodies/request-schemas.ts";
import { REVERT_BODY } from "../bodies/revert-body.ts";
import { failureOf } from "../keys/key-failure.ts";
import { expiryFields, keyFields, withEphemeral } from "../keys/key-fields.ts";
import { keyList } from "../keys/key-list.ts";
import { parseKey, rawParameter, rejectAmbiguous, type NamedKey } from "../keys/key-path.ts";
import { prepareQueuedRead, QUEUE } from "../keys/queued-read.ts";
import { remotePage } from "../keys/remote-page.ts";
import { valueBytesMaxOf } from "../keys/value-limit.ts";
import { listResponse, MAX_AGE } from "../lists.ts";
import { CAS, KEY_READ_MODES, LARGE } from "../parameters.ts";
import { HISTORY_FAILURES, indexParameter, POINT_IN_TIME } from "../past/time-parameter.ts";
import { versionsOf } from "../past/versions.ts";
import { toDelete, toList, toListAll, toRevert } from "../permissions.ts";
import { prepareKeyRead } from "../prepare-read.ts";
import { Query } from "../query.ts";
import { READABLE, requireAnyReadable } from "../readable.ts";
import type { Responder } from "../respond.ts";
import { WRITE_FAILURES, type Call, type Handle } from "../route.ts";
import type { Router } from "../router.ts";
import { HISTORY_ERASED, KEY_READ, KEY_REVERTED, PREFIX_REVERTED } from "../schemas/history.ts";
import {
  KEY_DELETED,
  KEY_NAME_PAGE,
  KEY_PAGE,
  KEY_PREVIEW_PAGE,
  KEY_SEARCH,
  KEY_SIZES,
  KEY_TREE_LEVEL,
  KEY_WRITTEN,
  LOCK_WRITTEN,
  PREFIX_DELETED,
} from "../schemas/keys.ts";
import { anyOf } from "../schemas/schema.ts";
import { eraseHistory, pastPage, revertKey, revertPrefix } from "./kv-history.ts";
import { LOCK, lockCommand, putLocked } from "./locks.ts";

/** The maximum that the command format allows. */
const KEYS_DELETED_MAX = 100_000;
const TTL_MS = { min: 1000, max: 366 * 86_400_000 };
const VERSIONS = { default: 20, max: 1000 };
/** Consul reads a prefix with `?recurse`. */
const READ_ALTERNATIVES = new Map([["recurse", "to read the keys under a prefix, use GET /kv/?prefix=PREFIX"]]);

type KeyOf = (call: Call) => NamedKey;
type HandleKey = (context: ServerContext, call: KvCall, query: Query) => Response | Promise<Response>;

/** The route of single keys. Its requests bypass the router: the route table recognizes their path. */
export const KEY_PATH = "/kv/:key";

/** Single keys and prefixes. */
export function keyRoutes(router: Router): void {
  addKey(router, KEY_PATH, ({ rawName }) => parseKey(rawName));
  // `/kv/txn` is the path of transactions, and also of the key `txn`.
  addKey(router, "/kv/txn", () => parseKey("txn"));
  addKey(router, "/kv", keyOrAll, [
    { ...parameter("key", "string", "the key; unlike a path, it may contain dot segments"), required: true },
  ]);
  router
    .get("/kv/", listKeys, {
      needs: toList,
      summary: "Lists keys in byte order",
      query: [
        parameter("prefix", "string", "only keys with this prefix"),
        parameter("keys", "boolean", "only the keys, without values"),
        parameter("limit", "integer", "the page size, 1 to 10000"),
        parameter("after", "string", "the `next` of the previous page"),
        parameter(
          "at",
          "string",
          `lists the keys at a point in time: ${POINT_IN_TIME}. For consistent paging, pass 0, then the \`at\` of the first page`,
        ),
        parameter("folders", "boolean", "only the next level: longer prefixes with their key counts, and keys"),
        parameter("sizes", "boolean", "the 100 largest prefixes that end in a slash, with their bytes and key counts"),
        parameter("rows", "boolean", "keys with an excerpt of their values, and the total count"),
        parameter("ending", "boolean", "like `rows`, but only keys with a TTL or lease, sorted by expiry"),
        parameter("offset", "integer", "with `rows`: the number of keys to skip"),
        parameter(
          "search",
          "string",
          "keys whose name or value contains this text, case-insensitive; stops after a second and returns `next`",
        ),
        READABLE,
        MAX_AGE,
        ...KEY_READ_MODES,
      ],
      alternatives: READ_ALTERNATIVES,
      responses: {
        200: anyOf([KEY_PAGE, KEY_NAME_PAGE, KEY_TREE_LEVEL, KEY_PREVIEW_PAGE, KEY_SEARCH, KEY_SIZES], "a page"),
        ...HISTORY_FAILURES,
      },
    })
    .put("/kv/", revertPrefix, {
      needs: toRevert,
      summary: "Reverts all keys under a prefix to a point in time",
      query: [
        parameter("prefix", "string", "only keys with this prefix"),
        { ...parameter("revert", "string", `the point in time to revert to: ${POINT_IN_TIME}`), required: true },
        parameter("until", "string", `keys that changed after this point in time are skipped: ${POINT_IN_TIME}`),
        parameter("only", "string", "reverts only the writes with these indexes, such as `12-15,17`"),
        DRY_RUN,
        parameter("limit", "integer", "at most this many keys; the response then has `next`"),
        parameter("from", "string", "the `next` of the previous response"),
      ],
      body: jsonBody(REVERT_BODY, { required: false }),
      responses: { 200: PREFIX_REVERTED, ...WRITE_FAILURES, ...HISTORY_FAILURES },
    })
    .delete("/kv/", deleteAll, {
      needs: ({ url }) => toDelete(url, EMPTY_BYTES),
      summary: "Deletes all keys; requires `recurse`",
      query: DELETED,
      idempotencyKey: "accepted",
      responses: {
        200: anyOf([PREFIX_DELETED, HISTORY_ERASED], "the result"),
        400: "`recurse` is missing",
        413: "too many keys",
        ...WRITE_FAILURES,
      },
    });
}

async function deleteAll(context: ServerContext, call: Call, query: Query): Promise<Response> {
  return deleteKey(context, { ...call, key: EMPTY_BYTES, keyText: "" }, query);
}

const DRY_RUN = parameter("dry_run", "boolean", "with `revert`: only report what it would do");

const KEY_READ_PARAMETERS = [
  ...KEY_READ_MODES,
  ...QUEUE,
  parameter("raw", "boolean", "returns only the value, as bytes"),
  parameter("at", "string", `reads the key at a point in time: ${POINT_IN_TIME}`),
  parameter("versions", "boolean", "returns the key's history instead"),
  parameter("brief", "boolean", "with `versions`: the first changed line instead of each value"),
  parameter("limit", "integer", `with \`versions\`: 1 to ${VERSIONS.max}, ${VERSIONS.default} by default`),
];

const DELETED = [
  CAS,
  parameter("recurse", "boolean", "deletes all keys with this prefix"),
  parameter("limit", "integer", "with `recurse`: at most this many keys"),
  parameter("history", "boolean", "erases the past values on all servers instead; also needs `cluster:admin`"),
];

/** The key of `?key=`. It is empty if all keys are to be deleted. */
function keyOrAll({ method, url }: Call): NamedKey {
  const raw = rawParameter(url, "key");
  const meansAll = raw === "" && method === "DELETE" && new Query(url).flag("recurse");
  return meansAll ? { key: EMPTY_BYTES, keyText: "" } : parseKey(raw);
}

/** The permission check and the handler get the key from the same function, so they cannot disagree. */
function addKey(router: Router, path: string, keyOf: KeyOf, own: readonly QueryParameter[] = []): void {
  const exact =
    (capability: AclNeed["capability"]) =>
    (call: Call): readonly AclNeed[] => [{ resource: "kv", capability, scope: { exact: keyOf(call).keyText } }];
  const withKey =
    (handle: HandleKey): Handle =>
    (context, call, query) => {
      const { request, respond, caller, origin, trail, startedAt } = call;
      const { key, keyText, isAmbiguous } = keyOf(call);
      return handle(context, { request, respond, caller, origin, trail, startedAt, key, keyText, isAmbiguous }, query);
    };
  const name = "the key in its text form, percent-encoded; slashes need no encoding";
  router
    .get(path, withKey(getKey), {
      needs: exact("read"),
      summary: "Reads a key",
      name,
      query: [...own, ...KEY_READ_PARAMETERS],
      alternatives: READ_ALTERNATIVES,
      responses: { 200: KEY_READ, 404: "the key does not exist", ...HISTORY_FAILURES },
    })
    .put(path, withKey(putKey), {
      needs: exact("write"),
      summary: "Writes a key",
      name,
      query: [
        ...own,
        CAS,
        parameter("flags", "string", "0 to 2^64-1, for the client's own use"),
        parameter("ttl", "string", "the key expires after this duration, such as 60s, unless it is written again"),
        parameter(
          "keep_lease",
          "boolean",
          "with `cas`: writes only the value, so that the key keeps its flags and its etcd lease",
        ),
        parameter("revert", "string", `instead of a value, reverts the key to a point in time: ${POINT_IN_TIME}`),
        DRY_RUN,
        LARGE,
        ...LOCK,
      ],
      body: KEY_REQUEST,
      idempotencyKey: "accepted",
      responses: {
        200: anyOf([KEY_WRITTEN, LOCK_WRITTEN, KEY_REVERTED], "the result"),
        ...WRITE_FAILURES,
        404: "the session, or the key to revert, does not exist",
        409: "`cas_conflict`, `lock_held`, or the version cannot be restored",
        410: HISTORY_FAILURES[410],
        413: "the value is too large",
      },
    })
    .delete(path, withKey(deleteKey), {
      needs: (call) => toDelete(call.url, keyOf(call).key),
      summary: "Deletes a key, or all keys with this prefix",
      name,
      query: [...own, ...DELETED],
      idempotencyKey: "accepted",
      responses: {
        200: anyOf([KEY_DELETED, PREFIX_DELETED, HISTORY_ERASED], "the result"),
        ...WRITE_FAILURES,
        404: "the key does not exist",
        409: "`cas_conflict`",
        413: "too many keys",
      },
    });
}

/** A request to the key-value routes. The key is validated, and is empty only in a recursive delete. */
export interface KvCall extends WriteCall, NamedKey {
  readonly startedAt: number;
  readonly respond: Responder;
}

async function putKey(context: ServerContext, call: KvCall, query: Query): Promise<Response> {
  if (query.has("revert")) return revertKey(context, call, query);
  if (query.has("dry_run")) throw badRequest("dry_run", "requires revert");
  rejectAmbiguous(call);
  const key = checkWrittenKey(call.key, context.limits.keyBytesMax);
  const body = await readValue(call.request, valueBytesMaxOf(context, call.caller, query));
  const written = body instanceof Uint8Array ? { value: body, flags: 0n, cas: undefined } : body;
  const cas = query.index("cas") ?? written.cas;
  const flags = query.has("flags") ? parseFlags(query.raw("flags")) : written.flags;
  const { value } = written;
  const keepsLease = query.flag("keep_lease");
  const other = keepsLease ? ["ttl", "flags", "acquire", "release"].find((name) => query.has(name)) : undefined;
  if (other !== undefined) throw badRequest(other, "does not go with keep_lease");
  if (keepsLease && flags !== 0n) throw badRequest("flags", "does not go with keep_lease");
  const lock = lockCommand(query, { key, value, flags, cas });
  if (lock !== undefined) return putLocked(context, call, lock);
  const { respond, keyText, request } = call;
  const stores = { respond, keyText, hint: contentTypeHint(request, value) };
  if (keepsLease) {
    if (cas === undefined || cas === 0) throw badRequest("keep_lease", "requires cas with the key's modify_index");
    return storedResponse(context, stores, await putOnLease(context, call, { key, value, lease: undefined, cas }));
  }
  const ttlMs = query.durationMs("ttl");
  if (ttlMs !== undefined) {
    if (ttlMs < TTL_MS.min || ttlMs > TTL_MS.max) throw badRequest("ttl", "must be from 1s to one year");
    const put = { ttlMs, key, value, flags };
    return storedResponse(context, stores, await putWithTtl(context, call, cas === undefined ? put : { ...put, cas }));
  }
  const command: KvCommand = { kind: "kv-set", key, value, flags };
  return storedResponse(context, stores, await write(context, call, cas === undefined ? command : { ...command, cas }));
}

/** The response to a write of a value. @throws ApiError if it was not applied */
function storedResponse(
  context: ServerContext,
  { respond, keyText, hint }: Pick<KvCall, "respond" | "keyText"> & { readonly hint: string | undefined },
  result: KvResult,
): Response {
  context.kvCounters.put.increase();
  if (result.kind !== "kv-set") throw failureOf(result);
  return respond.json({ message: "Stored", key: keyText, modify_index: result.modifyIndex, hint });
}

function getKey(context: ServerContext, call: KvCall, query: Query): Response | Promise<Response> {
  const isQueued = query.has("queue") || query.has("turn");
  const pending = isQueued
    ? prepareQueuedRead(context, call, query)
    : prepareKeyRead(context, call, query, { key: call.key });
  return pending === undefined
    ? keyResponse(context, call, query)
    : pending.then(() => keyResponse(context, call, query));
}

function keyResponse(context: ServerContext, call: KvCall, query: Query): Response | Promise<Response> {
  context.kvCounters.get.increase();
  if (query.flag("versions") || query.has("at")) return historyResponse(context, call, query);
  return rowResponse(context, call, context.replica.fsm.kv.get(call.key), query);
}

async function historyResponse(context: ServerContext, call: KvCall, query: Query): Promise<Response> {
  if (!query.flag("versions")) {
    const at = (await indexParameter(context, query, "at")) ?? 0;
    return rowResponse(context, call, rejectErased(await keyAt(context, call.key, at)), query);
  }
  const limit = query.integer("limit", { min: 1, max: VERSIONS.max }) ?? VERSIONS.default;
  const found = await versionsOf(context, call.key, { limit, isBrief: query.flag("brief"), gate: call.caller.gate });
  return call.respond.json({ key: call.keyText, ...found });
}

function rowResponse({ replica }: Context, call: KvCall, row: KvRow | undefined, query: Query): Response {
  const { keyText, respond } = call;
  if (row === undefined) throw new ApiError("not_found", "There is no such key", { fields: { key: keyText } });
  const { gate } = call.caller;
  if (query.flag("raw")) {
    gate.key(keyText);
    const headers = { "X-Konsul-Modify-Index": String(row.modifyIndex), "X-Konsul-Flags": String(row.flags) };
    return respond.bytes(row.value, { type: "application/octet-stream", headers });
  }
  const fields = withEphemeral(replica.fsm, keyFields(keyText, row, gate));
  return respond.json(row.lease === undefined ? fields : { ...fields, ...expiryFields(replica.fsm, row) });
}

export async function deleteKey(context: ServerContext, call: KvCall, query: Query): Promise<Response> {
  if (query.flag("history")) return eraseHistory(context, call, query);
  if (query.flag("recurse")) return deleteTree(context, call, query);
  if (query.has("limit")) throw badRequest("limit", "requires recurse");
  const key = checkKey(call.key);
  const cas = query.index("cas");
  const result = await write(context, call, { kind: "kv-delete", key, ...(cas === undefined ? {} : { cas }) });
  context.kvCounters.delete.increase();
  if (result.kind !== "kv-delete") throw failureOf(result, call.keyText);
  return call.respond.json({ message: "Deleted", key: call.keyText, modify_index: result.modifyIndex });
}

async function deleteTree(context: ServerContext, call: KvCall, query: Query): Promise<Response> {
  if (query.has("cas")) throw badRequest("cas", "does not go with recurse");
  const prefix = checkPrefix(call.key);
  const batch = query.integer("limit", { min: 1, max: KEYS_DELETED_MAX });
  const limit = batch ?? Math.min(context.limits.recursiveDeleteMax, KEYS_DELETED_MAX);
  const result =
    batch === undefined
      ? await write(context, call, { kind: "kv-delete-prefix", prefix, limit, whenMore: "refuse" })
      : await deleteBatch(context, call, { prefix, limit });
  context.kvCounters["delete-tree"].increase();
  if (result.kind === "too-many") {
    const count = context.replica.fsm.kv.count(prefix, Number.MAX_SAFE_INTEGER);
    throw new ApiError(
      "too_large",
      `${count} keys start with this prefix, where at most ${limit} are deleted at once: delete them in batches with ?limit=`,
      { fields: { count } },
    );
  }
  if (result.kind !== "kv-delete-prefix") throw failureOf(result);
  const { deleted, more, modifyIndex } = result;
  return call.respond.json({ message: "Deleted", deleted, more, modify_index: modifyIndex });
}

/**
 * Deletes the first keys in steps that are too small to stall a server. If a step after the first is rejected, it stops
 * early and reports `more`.
 */
async function deleteBatch(
  context: Context,
  call: KvCall,
  { prefix, limit }: { readonly prefix: Uint8Array; readonly limit: number },
): Promise<KvResult> {
  // An idempotency key covers only one log entry.
  const step = call.request.headers.has("idempotency-key") ? limit : KEYS_DELETED_IN_STEP;
  let [deleted, last]: [number, KvResult | undefined] = [0, undefined];
  for (let writer = call; ; writer = uncancellable(call)) {
    const keys = Math.min(step, limit - deleted);
    const command = { kind: "kv-delete-prefix", prefix, limit: keys, whenMore: "slice" } as const;
    const outcome = await context.replica.write(command, writeOptionsOf(context, writer));
    if (outcome.kind === "refused" && last !== undefined) return last;
    const result = resultOf(outcome);
    if (result.kind !== "kv-delete-prefix") throw failureOf(result);
    deleted += result.deleted;
    last = { ...result, deleted };
    if (!result.more || deleted === limit) return last;
  }
}

async function listKeys(context: ServerContext, call: Call, query: Query): Promise<Response> {
  const at = await indexParameter(context, query, "at");
  for (const name of ["folders", "rows", "sizes", "ending", "search"])
    if (at !== undefined && query.has(name))
      throw badRequest(name, "applies only to the current state: it does not go with at");
  const { caller } = call;
  const list = keyList(context, query, { at, caller });
  if (query.flag("readable"))
    await requireAnyReadable(caller, "kv", { prefix: prefixText(list.prefix), needs: toListAll(query) });
  await prepareKeyRead(context, call, query, { prefix: list.prefix });
  context.kvCounters.list.increase();
  if (at === undefined || at === 0 || context.pagingSnapshots.has(at)) return listResponse(context, call, list);
  const page = await remotePage(context, call);
  if (page !== undefined) return call.respond.bytes(page, { type: "application/json" });
  return call.respond.json(await pastPage(context, query, at, caller.gate));
}

import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import type { Schema, ServerContext } from "../../../app/index.ts";
import { EMPTY_BYTES, prefixText } from "../../../base/index.ts";
import type { AclNeed } from "../../../fsm/index.ts";
import { parameter, type QueryParameter } from "../../http/index.ts";
import { jsonBody, KEY_REQUEST } from "../bodies/request-schemas.ts";
import { REVERT_BODY } from "../bodies/revert-body.ts";
import { deleteKey, deleteTree } from "../keys/delete-keys.ts";
import type { KeyCall } from "../keys/key-call.ts";
import { parseKey, rawParameter, type NamedKey } from "../keys/key-path.ts";
import { QUEUE, TURN } from "../keys/queued-read.ts";
import { getKey, getKeyInTurn, getPastKey, getVersions, VERSION_COUNT } from "../keys/read-key.ts";
import { putKeepingLease, putKey } from "../keys/write-key.ts";
import { mode, withModes, type Mode } from "../modes.ts";
import { CAS, KEY_READ_PARAMETERS, LARGE } from "../parameters.ts";
import { HISTORY_FAILURES, POINT_IN_TIME } from "../past/time-parameter.ts";
import { toRevert } from "../permissions.ts";
import { Query } from "../query.ts";
import { WRITE_FAILURES, type Call, type Handle } from "../route.ts";
import type { Router } from "../router.ts";
import { HISTORY_ERASED, KEY_READ, KEY_REVERTED, KEY_VERSIONS, PREFIX_REVERTED } from "../schemas/history.ts";
import { KEY_DELETED, KEY_WRITTEN, LOCK_WRITTEN, PREFIX_DELETED } from "../schemas/keys.ts";
import { keyListRoute, PREFIX, READ_ALTERNATIVES } from "./key-lists.ts";
import { eraseHistory, revertKey, revertPrefix } from "./kv-history.ts";
import { ACQUIRE, acquireLock, DELETE_UNUSED, PRESERVE, RELEASE, releaseLock } from "./locks.ts";

/** The permission check and the handler get the key from the same function, so they cannot disagree. */
type KeyOf = (call: Call) => NamedKey;

/** The route of single keys. Its requests bypass the router: the route table recognizes their path. */
export const KEY_PATH = "/kv/:key";

const NO_KEY: NamedKey = { key: EMPTY_BYTES, keyText: "" };

const RAW = parameter("raw", "boolean", "returns only the value, as bytes");
const AT = parameter("at", "string", `reads the key at a point in time: ${POINT_IN_TIME}`);
const VERSIONS = parameter("versions", "boolean", "returns the key's history instead");
const BRIEF = parameter("brief", "boolean", "with `versions`: the first changed line instead of each value");
const VERSION_LIMIT = parameter(
  "limit",
  "integer",
  `with \`versions\`: 1 to ${VERSION_COUNT.max}, ${VERSION_COUNT.default} by default`,
);

const FLAGS = parameter("flags", "string", "0 to 2^64-1, for the client's own use");
const TTL = parameter("ttl", "string", "the key expires after this duration, such as 60s, unless it is written again");
const KEEP_LEASE = parameter(
  "keep_lease",
  "boolean",
  "with `cas`: writes only the value, so that the key keeps its flags and its etcd lease",
);
const REVERT = parameter(
  "revert",
  "string",
  `instead of a value, reverts the key to a point in time: ${POINT_IN_TIME}`,
);
const DRY_RUN = parameter("dry_run", "boolean", "with `revert`: only report what it would do");

const RECURSE = parameter("recurse", "boolean", "deletes all keys with this prefix");
const DELETE_LIMIT = parameter("limit", "integer", "with `recurse`: at most this many keys");
const HISTORY = parameter(
  "history",
  "boolean",
  "erases the past values on all servers instead; also needs `cluster:admin`",
);

/** Single keys and prefixes. */
export function keyRoutes(router: Router): void {
  addKey(router, KEY_PATH, ({ rawName }) => parseKey(rawName));
  // `/kv/txn` is the path of transactions, and also of the key `txn`.
  addKey(router, "/kv/txn", () => parseKey("txn"));
  addKey(router, "/kv", keyOrAll, [
    { ...parameter("key", "string", "the key; unlike a path, it may contain dot segments"), required: true },
  ]);
  keyListRoute(router);
  router.put("/kv/", revertPrefix, {
    needs: toRevert,
    summary: "Reverts all keys under a prefix to a point in time",
    query: [
      PREFIX,
      { ...parameter("revert", "string", `the point in time to revert to: ${POINT_IN_TIME}`), required: true },
      parameter("until", "string", `keys that changed after this point in time are skipped: ${POINT_IN_TIME}`),
      parameter("only", "string", "reverts only the writes with these indexes, such as `12-15,17`"),
      DRY_RUN,
      parameter("limit", "integer", "at most this many keys; the response then has `next`"),
      parameter("from", "string", "the `next` of the previous response"),
    ],
    body: jsonBody(REVERT_BODY, { required: false }),
    responses: { 200: PREFIX_REVERTED, ...WRITE_FAILURES, ...HISTORY_FAILURES },
  });
  const deleteAll = {
    summary: "Deletes all keys; requires `recurse`",
    idempotencyKey: "accepted",
    failures: { 400: "`recurse` is missing", 413: "too many keys", ...WRITE_FAILURES },
  } as const;
  router.delete("/kv/", ...withModes(deleteAll, deleteAllModes()));
}

function addKey(router: Router, path: string, keyOf: KeyOf, query: readonly QueryParameter[] = []): void {
  const name = "the key in its text form, percent-encoded; slashes need no encoding";
  const read = {
    summary: "Reads a key",
    name,
    query: [...query, ...KEY_READ_PARAMETERS],
    alternatives: READ_ALTERNATIVES,
    failures: { 404: "the key does not exist", ...HISTORY_FAILURES },
  };
  const write = {
    summary: "Writes a key",
    name,
    query,
    body: KEY_REQUEST,
    idempotencyKey: "accepted",
    failures: {
      ...WRITE_FAILURES,
      404: "the session, or the key to revert, does not exist",
      409: "`cas_conflict`, `lock_held`, or the version cannot be restored",
      410: HISTORY_FAILURES[410],
      413: "the value is too large",
    },
  } as const;
  const remove = {
    summary: "Deletes a key, or all keys with this prefix",
    name,
    query,
    idempotencyKey: "accepted",
    failures: { ...WRITE_FAILURES, 404: "the key does not exist", 409: "`cas_conflict`", 413: "too many keys" },
  } as const;
  router
    .get(path, ...withModes(read, readModes(keyOf)))
    .put(path, ...withModes(write, writeModes(keyOf)))
    .delete(path, ...withModes(remove, deleteModes(keyOf)));
}

function readModes(keyOf: KeyOf): readonly Mode[] {
  const needs = onKey(keyOf, "read");
  return [
    mode(withKey(keyOf, getVersions), {
      when: [VERSIONS],
      query: [BRIEF, VERSION_LIMIT],
      needs,
      response: KEY_VERSIONS,
    }),
    mode(withKey(keyOf, getPastKey), { when: [AT], query: [RAW], needs, response: KEY_READ }),
    mode(withKey(keyOf, getKeyInTurn), { when: [QUEUE], query: [TURN, RAW], needs, response: KEY_READ }),
    mode(withKey(keyOf, getKey), { query: [RAW], needs, response: KEY_READ }),
  ];
}

function writeModes(keyOf: KeyOf): readonly Mode[] {
  const needs = onKey(keyOf, "write");
  const lock = { query: [FLAGS, PRESERVE, LARGE], needs, response: LOCK_WRITTEN };
  return [
    mode(withKey(keyOf, revertKey), { when: [REVERT], query: [CAS, DRY_RUN], needs, response: KEY_REVERTED }),
    mode(withKey(keyOf, putKeepingLease), { when: [KEEP_LEASE], query: [CAS, LARGE], needs, response: KEY_WRITTEN }),
    mode(withKey(keyOf, acquireLock), { ...lock, when: [ACQUIRE] }),
    mode(withKey(keyOf, releaseLock), {
      ...lock,
      when: [DELETE_UNUSED],
      requires: [RELEASE, PRESERVE],
      query: [FLAGS, LARGE],
    }),
    mode(withKey(keyOf, releaseLock), { ...lock, when: [RELEASE] }),
    mode(withKey(keyOf, putKey), { query: [CAS, FLAGS, TTL, LARGE], needs, response: KEY_WRITTEN }),
  ];
}

function deleteModes(keyOf: KeyOf): readonly Mode[] {
  return [
    mode(withKey(keyOf, eraseHistory), {
      when: [HISTORY],
      query: [RECURSE],
      needs: toErase(keyOf),
      response: HISTORY_ERASED,
    }),
    mode(withKey(keyOf, deleteTree), {
      when: [RECURSE],
      query: [DELETE_LIMIT],
      needs: toDeleteTree(keyOf),
      response: PREFIX_DELETED,
    }),
    mode(withKey(keyOf, deleteKey), { query: [CAS], needs: onKey(keyOf, "delete"), response: KEY_DELETED }),
  ];
}

function deleteAllModes(): readonly Mode[] {
  const requires = [RECURSE];
  return [
    mode(withKey(noKey, eraseHistory), { when: [HISTORY], requires, needs: toErase(noKey), response: HISTORY_ERASED }),
    mode(withKey(noKey, deleteTree), {
      requires,
      query: [DELETE_LIMIT],
      needs: toDeleteTree(noKey),
      response: PREFIX_DELETED,
    }),
  ];
}

function noKey(): NamedKey {
  return NO_KEY;
}

/** The key of `?key=`. It is empty if all keys are to be deleted. */
function keyOrAll({ method, url }: Call): NamedKey {
  const raw = rawParameter(url, "key");
  const meansAll = raw === "" && method === "DELETE" && new Query(url).flag("recurse");
  return meansAll ? NO_KEY : parseKey(raw);
}

function withKey<Sent extends Schema>(
  keyOf: KeyOf,
  handle: (context: ServerContext, call: KeyCall<Sent>, query: Query) => Response | Promise<Response>,
): Handle<ServerContext, NoInfer<Sent>> {
  return (context, call, query) => {
    const { request, respond, caller, origin, trail, startedAt } = call;
    const { key, keyText, isAmbiguous } = keyOf(call);
    return handle(context, { request, respond, caller, origin, trail, startedAt, key, keyText, isAmbiguous }, query);
  };
}

function onKey(keyOf: KeyOf, capability: AclNeed["capability"]): Mode["needs"] {
  return (call) => [{ resource: "kv", capability, scope: { exact: keyOf(call).keyText } }];
}

function toDeleteTree(keyOf: KeyOf): Mode["needs"] {
  return (call) => [{ resource: "kv", capability: "delete", scope: { prefix: prefixText(keyOf(call).key) } }];
}

/** Without `cluster:admin`, whoever may delete a key could also prevent its undo. */
function toErase(keyOf: KeyOf): Mode["needs"] {
  return (call) => {
    const toDelete = new Query(call.url).flag("recurse") ? toDeleteTree(keyOf) : onKey(keyOf, "delete");
    return [...toDelete(call), ...CLUSTER_ADMIN()];
  };
}

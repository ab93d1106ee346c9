import type { TokenScope } from "../../../acl/index.ts";
import {
  ApiError,
  formatDuration,
  readFailure,
  write,
  writeFailure,
  writeOptionsOf,
  type Context,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { keyText, utf8 } from "../../../base/index.ts";
import type { OutputGate, SessionEntry, SessionQueries } from "../../../fsm/index.ts";
import { jsonBody, SESSION_BODY } from "../bodies/request-schemas.ts";
import { readSession } from "../bodies/session-body.ts";
import { listResponse } from "../lists.ts";
import { NON_BLOCKING_READ } from "../parameters.ts";
import { SESSION_READ, SESSION_WRITE } from "../permissions.ts";
import { prepareRead } from "../prepare-read.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { SESSION, SESSION_DESTROYED, SESSION_LIST } from "../schemas/sessions.ts";
import { noSession } from "./locks.ts";

const ID = "the session ID";
const NO_SESSION = "the session expired, was destroyed, or never existed";

/** Sessions, which hold the locks of keys. */
export function sessionRoutes(router: Router): void {
  router
    .get("/sessions", listSessions, {
      needs: SESSION_READ,
      summary: "Lists sessions",
      query: NON_BLOCKING_READ,
      responses: { 200: SESSION_LIST },
    })
    .post("/sessions", createSession, {
      needs: SESSION_WRITE,
      summary: "Creates a session, which holds locks: write a key with `?acquire=ID` or `?release=ID`",
      body: jsonBody(SESSION_BODY),
      idempotencyKey: "accepted",
      responses: { 200: SESSION, ...WRITE_FAILURES },
    })
    .get("/sessions/:id", getSession, {
      needs: SESSION_READ,
      summary: "Reads a session",
      name: ID,
      query: NON_BLOCKING_READ,
      responses: { 200: SESSION, 404: NO_SESSION },
    })
    .delete("/sessions/:id", destroySession, {
      needs: SESSION_WRITE,
      summary: "Destroys a session and releases its locks",
      name: ID,
      idempotencyKey: "accepted",
      responses: { 200: SESSION_DESTROYED, 404: NO_SESSION, ...WRITE_FAILURES },
    })
    .put("/sessions/:id/renew", renewSession, {
      needs: SESSION_WRITE,
      effect: "heartbeat",
      summary: "Renews a session's TTL",
      name: ID,
      idempotencyKey: "ignored",
      responses: { 200: SESSION, 404: NO_SESSION, ...WRITE_FAILURES },
    });
}

export async function createSession(context: Context, call: Call<typeof SESSION>): Promise<Response> {
  const { request, respond } = call;
  const terms = await readSession(request);
  const options = writeOptionsOf(context, call);
  const id = newSessionId(options);
  const result = await write(context, call, { kind: "session-create", id, terms }, options);
  if (result.kind === "session-exists")
    throw new ApiError(
      "conflict",
      "This Idempotency-Key created a session that still exists, and its first response has expired",
    );
  if (result.kind !== "session-created") throw new ApiError("internal", `The session was not created: ${result.kind}`);
  return respond.json(oneSession(context, call, { id, row: { ...terms, createIndex: result.createIndex } }));
}

/**
 * A retry must be the same command, on any server, so with an idempotency key the ID is derived from it. The token's
 * secret keeps others from computing the ID of a key that they can guess.
 */
function newSessionId({ onceKey, secret }: ReturnType<typeof writeOptionsOf>): string {
  if (onceKey === undefined) return crypto.randomUUID();
  const hex = new Bun.CryptoHasher("sha256").update(JSON.stringify(["session", secret, onceKey])).digest("hex");
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-4$3-8$4-$5");
}

async function listSessions(context: Context, call: Call, query: Query): Promise<Response> {
  await prepareRead(context, call, query);
  return listResponse(context, call, {
    // Acquiring or releasing a lock changes the list, too.
    scopes: [{ all: "sessions" }, { prefix: utf8("") }],
    reach: () => call.caller.reach("kv"),
    fields: (gate, reach) => [["sessions", rows(context.replica.fsm.sessions, { gate, reach })]],
  });
}

async function getSession(context: Context, call: Call<typeof SESSION>, query: Query): Promise<Response> {
  await prepareRead(context, call, query);
  const id = idOf(call);
  const row = context.replica.fsm.sessions.get(id);
  if (row === undefined) throw noSession(id);
  return call.respond.json(oneSession(context, call, { id, row }));
}

export async function destroySession(context: Context, call: Call<typeof SESSION_DESTROYED>): Promise<Response> {
  const { respond } = call;
  const id = idOf(call);
  const result = await write(context, call, { kind: "session-destroy", id });
  if (result.kind !== "session-destroyed") throw noSession(id);
  return respond.json({ message: "Ended", id, locks: result.locks });
}

/** Only the leader tracks renewals, and it responds only after a quorum has confirmed its leadership. */
export async function renewSession(context: ServerContext, call: Call<typeof SESSION>): Promise<Response> {
  const { respond } = call;
  const id = idOf(call);
  const outcome = await context.sessions.renew(id);
  if (outcome.kind === "failed") throw readFailure(outcome.failure);
  if (outcome.kind === "not-found") throw noSession(id);
  if (outcome.kind === "not-leading")
    throw writeFailure({ kind: "refused", refusal: context.replica.notLeaderRefusal() });
  const row = context.replica.fsm.sessions.get(id);
  if (row === undefined) throw noSession(id);
  return respond.json(oneSession(context, call, { id, row }));
}

/** The permissions that filter the keys of a session. */
interface Viewer {
  readonly gate: OutputGate;
  readonly reach: TokenScope | undefined;
}

function oneSession({ replica }: Context, { caller }: Call, session: SessionEntry): ValueOf<typeof SESSION> {
  return fields(replica.fsm.sessions, session, { gate: caller.gate, reach: caller.reach("kv") });
}

function* rows(sessions: SessionQueries, viewer: Viewer): Generator<object> {
  const snapshot = sessions.moment();
  try {
    for (const session of snapshot.list()) yield fields(snapshot, session, viewer);
  } finally {
    snapshot.release();
  }
}

function fields(
  { keysOf }: Pick<SessionQueries, "keysOf">,
  { id, row }: SessionEntry,
  { gate, reach }: Viewer,
): ValueOf<typeof SESSION> {
  const isVisible = (exact: string): boolean =>
    (["list", "read"] as const).some(
      (capability) => reach?.may({ resource: "kv", capability, scope: { exact } }) === true,
    );
  return {
    id,
    name: row.name,
    ...(row.binding && { node: row.binding.node }),
    ttl: row.ttlMs === 0 ? null : formatDuration(row.ttlMs),
    behavior: row.behavior,
    lock_delay: formatDuration(row.lockDelayMs),
    create_index: row.createIndex,
    keys: keysOf(id)
      .map(keyText)
      .filter(isVisible)
      .map((key) => gate.keyName(key)),
  };
}

/** The server generates all IDs, so a malformed one cannot exist. */
function idOf({ rawName: id }: Call): string {
  if (/^[\w-]{1,64}$/.test(id)) return id;
  throw new ApiError("not_found", "There is no such session: use an ID from POST /sessions");
}

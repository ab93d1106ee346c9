import {
  ApiError,
  badRequest,
  lockLimitProblem,
  unexpectedResult,
  withoutIdempotency,
  write,
  writeOptionsOf,
  type ServerContext,
} from "../../../app/index.ts";
import type { SessionCommand, SessionResult } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import type { KeyCall } from "../keys/key-call.ts";
import { keyWriteOf, readKeyBody, type KeyWrite } from "../keys/write-key.ts";
import type { Query } from "../query.ts";
import type { LOCK_WRITTEN } from "../schemas/keys.ts";

type LockCall = KeyCall<typeof LOCK_WRITTEN>;

type LockCommand = SessionCommand<"lock-acquire" | "lock-release" | "lock-take" | "lock-return">;

export const ACQUIRE = parameter(
  "acquire",
  "string",
  "the ID of the session that acquires the lock; the response has the fencing token `lock_index`",
);
export const RELEASE = parameter("release", "string", "the ID of the session that releases the lock");
export const PRESERVE = parameter(
  "preserve",
  "string",
  "with `acquire` or `release`: `all` keeps the value, flags and TTL of an existing key; `metadata`, with `acquire`, replaces only the value",
);
export const DELETE_UNUSED = parameter(
  "delete_unused",
  "boolean",
  "with `release` and `preserve`: deletes the key if this lock created it and nobody has written it since",
);

export async function acquireLock(context: ServerContext, call: LockCall, query: Query): Promise<Response> {
  const put = keyWriteOf(call, query, await readKeyBody(context, call, query));
  return putLocked(context, call, lockCommand("acquire", query, put));
}

export async function releaseLock(context: ServerContext, call: LockCall, query: Query): Promise<Response> {
  const put = keyWriteOf(call, query, await readKeyBody(context, call, query));
  return putLocked(context, call, lockCommand("release", query, put));
}

/** `cas` and `flags` are checked here too, because the body may have them. @throws ApiError */
function lockCommand(name: "acquire" | "release", query: Query, { key, value, flags, cas }: KeyWrite): LockCommand {
  const session = query.raw(name) ?? "";
  const preserve = query.raw("preserve");
  if (cas !== undefined) throw badRequest("cas", `does not go with ${name}`);
  if (!/^[\w-]{1,64}$/.test(session)) throw badRequest(name, "must be a session ID from POST /sessions");
  if (preserve === undefined) return { kind: `lock-${name}`, session, key, value, flags };
  if (preserve !== "all" && (preserve !== "metadata" || name === "release"))
    throw badRequest("preserve", `must be all, or metadata with acquire: it is "${preserve}"`);
  if (flags !== 0n) throw badRequest("flags", "does not go with preserve");
  if (name === "acquire") return { kind: "lock-take", session, key, value, replacesValue: preserve === "metadata" };
  if (value.length > 0) throw badRequest("value", "does not go with release and preserve");
  return { kind: "lock-return", session, key, deletesUnused: query.flag("delete_unused") };
}

/** Acquires or releases the lock of a key, in one log entry with the change of its data. */
async function putLocked(context: ServerContext, call: LockCall, command: LockCommand): Promise<Response> {
  const isAcquire = command.kind === "lock-acquire" || command.kind === "lock-take";
  const rejection = isAcquire ? lockLimitProblem(context.replica.fsm.sessions, command) : undefined;
  if (rejection !== undefined) throw new ApiError("conflict", rejection);
  const options = writeOptionsOf(context, call);
  // A retried acquisition must not replay its response: the holder may have changed. The holder can just acquire again.
  const result = await write(context, call, command, isAcquire ? withoutIdempotency(context, call) : options);
  context.kvCounters[isAcquire ? "acquire" : "release"].increase();
  if (result.kind !== "lock-acquired" && result.kind !== "lock-released") throw lockError(command, result);
  const message = isAcquire ? "Acquired" : "Released";
  const { modifyIndex, lockIndex } = result;
  return call.respond.json({ message, key: call.keyText, modify_index: modifyIndex, lock_index: lockIndex });
}

function lockError({ kind, session }: LockCommand, result: SessionResult): ApiError {
  if (result.kind === "session-not-found") return noSession(session);
  if (result.kind === "lock-delayed") {
    const retryAfter = Math.max(1, Math.ceil(result.remainingMs / 1000));
    return new ApiError(
      "lock_held",
      `The session of this lock's last holder ended without releasing it (lock delay): no session can acquire it for another ${result.remainingMs} ms`,
      { fields: { session: null, retry_after_ms: result.remainingMs }, headers: { "Retry-After": String(retryAfter) } },
    );
  }
  if (result.kind !== "lock-held") return unexpectedResult(result);
  const holder = result.session === "" ? null : result.session;
  const message =
    (kind === "lock-release" || kind === "lock-return") && holder === null
      ? "Nobody holds this lock, so it cannot be released"
      : `Session ${result.session} holds this lock: the key was not changed`;
  return new ApiError("lock_held", message, { fields: { session: holder } });
}

export function noSession(id: string): ApiError {
  return new ApiError(
    "not_found",
    `There is no session ${id}: it expired, was destroyed, or never existed. Create one with POST /sessions`,
    {
      fields: { id },
    },
  );
}

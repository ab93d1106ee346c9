import {
  ApiError,
  lockLimitProblem,
  unexpectedResult,
  withoutIdempotency,
  write,
  writeOptionsOf,
  type ServerContext,
  type WriteCall,
} from "../../../app/index.ts";
import type { SessionCommand, SessionResult } from "../../../fsm/index.ts";
import type { Responder } from "../respond.ts";

export interface LockCall extends WriteCall {
  readonly respond: Responder;
  readonly keyText: string;
}

/** Sets a key and acquires or releases its lock in one log entry. */
export async function putLocked(
  context: ServerContext,
  call: LockCall,
  command: SessionCommand<"lock-acquire" | "lock-release">,
): Promise<Response> {
  const isAcquire = command.kind === "lock-acquire";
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

function lockError(
  { kind, session }: SessionCommand<"lock-acquire" | "lock-release">,
  result: SessionResult,
): ApiError {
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
    kind === "lock-release" && holder === null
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

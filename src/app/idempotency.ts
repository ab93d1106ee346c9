import { ONCE_KEPT, type FsmResult } from "../fsm/index.ts";
import type { ApiRequest } from "./api-request.ts";
import { ApiError, badRequest } from "./errors.ts";
import type { RequestContext } from "./request-context.ts";

/** The client's `Idempotency-Key`, made distinct from the keys of other tokens; undefined: none. @throws ApiError */
export function idempotencyKeyOf({ request, caller }: Pick<RequestContext, "request" | "caller">): string | undefined {
  const given = request.headers.get("idempotency-key");
  if (given === null) return undefined;
  if (!/^[\x21-\x7e]{1,128}$/.test(given)) {
    throw badRequest("Idempotency-Key", "must be 1 to 128 printable characters without spaces");
  }
  return `${caller.actor}:${given}`;
}

/** The client's `Idempotency-TTL`; undefined: none. @throws ApiError */
export function idempotencyTtlMsOf({ headers }: ApiRequest): number | undefined {
  const given = headers.get("idempotency-ttl");
  if (given === null) return undefined;
  if (!headers.has("idempotency-key")) throw badRequest("Idempotency-TTL", "needs an Idempotency-Key");
  if (/^[1-9]\d*$/.test(given) && Number(given) * 1000 <= ONCE_KEPT.msMax) return Number(given) * 1000;
  throw badRequest("Idempotency-TTL", `must be a number of seconds from 1 to ${ONCE_KEPT.msMax / 1000}`);
}

/**
 * Rejects an idempotency key for writes whose response cannot be repeated: it is partly random, or not in the
 * replicated state. @throws ApiError
 */
export function refuseIdempotencyKey({ headers }: ApiRequest): void {
  if (!headers.has("idempotency-key")) return;
  throw badRequest("Idempotency-Key", "is taken by writes to keys, services and sessions only");
}

/** @throws ApiError if the request is a retry and its first response is not available */
export function checkIdempotentReplay({ kind }: FsmResult): void {
  if (kind === "once-mismatch") {
    throw new ApiError(
      "conflict",
      "This Idempotency-Key was used for another write within the last hour: nothing was done",
    );
  }
  if (kind === "once-done") {
    throw new ApiError(
      "conflict",
      "This write was already applied under its Idempotency-Key, and is not repeated. Its response was too large to be stored, or had a value that was erased: read the keys again",
    );
  }
}

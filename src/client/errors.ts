import type { ErrorCode as ServerErrorCode, ErrorResponse } from "./api-types.ts";

/** The server's error codes, and the client's own. A later server may add more. */
export type ErrorCode = ServerErrorCode | "unreachable" | "invalid_response" | "lock_lost" | "closed";

/** The further fields of an error response. `text` is the beginning of a body that is not the API's JSON. */
export type ErrorDetails = Omit<ErrorResponse, "error" | "message" | "request_id"> & { readonly text?: string };

/** What an error says beyond its code and message. */
export interface ErrorFields {
  readonly status?: number | undefined;
  readonly requestId?: string | undefined;
  readonly details?: ErrorDetails;
  readonly cause?: unknown;
}

/** A call failed. Unless this is an {@link OutcomeUnknownError}, a write that fails with it was not applied. */
export class KonsulError extends Error {
  override readonly name: string = "KonsulError";
  /**
   * The server's error code, such as `cas_conflict`, `permission_denied` or `no_leader`, or one of the client's own:
   * `unreachable`, `invalid_response`, `lock_lost` and `closed`. Match on it: messages may change.
   */
  readonly code: ErrorCode;
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined;
  /** Identifies the request in the agent's log and audit log. */
  readonly requestId: string | undefined;
  /** The other fields of the error response, such as `modify_index` of `cas_conflict`. */
  readonly details: ErrorDetails;

  constructor(code: ErrorCode, message: string, { status, requestId, details = {}, cause }: ErrorFields = {}) {
    super(message, cause === undefined ? {} : { cause });
    this.code = code;
    this.status = status;
    this.requestId = requestId;
    this.details = details;
  }
}

/**
 * A write may or may not have been applied, and retries did not find out before the timeout or the abort. Read the
 * data to decide. The code is `outcome_unknown`, and `cause` is the failure that left the outcome open.
 */
export class OutcomeUnknownError extends KonsulError {
  override readonly name: string = "OutcomeUnknownError";

  constructor(cause: KonsulError) {
    const { code, message, status, requestId, details } = cause;
    const text = code === "outcome_unknown" ? message : `The write may or may not have been applied. ${message}`;
    super("outcome_unknown", text, { status, requestId, details, cause });
  }
}

/** A lock was lost, or could not be renewed in time, while its work ran. The code is `lock_lost`. */
export class LockLostError extends KonsulError {
  override readonly name: string = "LockLostError";

  constructor(key: string, reason: string) {
    super("lock_lost", `Lost the lock ${key}: ${reason}`, { details: { key } });
  }
}

/** A proxy, or any other server, responded in place of an agent. The response says nothing about the data. */
export class ForeignResponseError extends KonsulError {
  readonly #isOutage: boolean;

  /** `isOutage`: the client has reached an agent before, or has other addresses. Otherwise its address may be wrong. */
  constructor({ url, status, text }: ForeignResponse, isOutage: boolean) {
    const { origin } = new URL(url);
    const message =
      isOutage || status >= 500
        ? `A proxy or another server at ${origin} responded with status ${status}, in place of a Konsul agent`
        : `The server at ${origin} is not a Konsul agent (status ${status}): check the address, and any proxy`;
    super("invalid_response", message, { status, details: text === undefined ? {} : { text } });
    this.#isOutage = isOutage;
  }

  /** A request that is too large for the proxy stays so. */
  get isOutage(): boolean {
    return this.#isOutage && ![413, 414, 431].includes(this.status ?? 0);
  }
}

export interface ForeignResponse {
  readonly url: string;
  readonly status: number;
  readonly text?: string | undefined;
}

/** Whether the same request may succeed later, or at another agent. */
export function isTransient(error: unknown): error is KonsulError {
  if (error instanceof ForeignResponseError && error.isOutage) return true;
  return error instanceof KonsulError && (error.code === "unreachable" || isTransientStatus(error.status ?? 0));
}

export function isTransientStatus(status: number): boolean {
  return status >= 500 || status === 429 || status === 307;
}

export function hasCode(error: unknown, code: ErrorCode): error is KonsulError {
  return error instanceof KonsulError && error.code === code;
}

/** The instance belongs to a client agent, and the request went to another agent. Nothing was done. */
export function isOfClientAgent(error: unknown): boolean {
  return hasCode(error, "conflict") && error.details.reason === "client_agent";
}

export function toError(cause: unknown): Error {
  return cause instanceof Error ? cause : new Error(String(cause));
}

/** Every code that a response can carry, with its status. */
export const STATUS_OF = {
  not_leader: 307,
  bad_request: 400,
  invalid_key: 400,
  invalid_json: 400,
  unauthenticated: 401,
  permission_denied: 403,
  not_found: 404,
  method_not_allowed: 405,
  cas_conflict: 409,
  lock_held: 409,
  conflict: 409,
  would_lose_quorum: 409,
  forgotten: 410,
  too_large: 413,
  unsupported_media_type: 415,
  rate_limited: 429,
  internal: 500,
  no_leader: 503,
  overloaded: 503,
  shutting_down: 503,
  disk_full: 503,
  state_full: 503,
  untrusted_node: 503,
  stale: 503,
  restore_pending: 503,
  provider_unavailable: 503,
  datacenter_unavailable: 503,
  timeout: 504,
  outcome_unknown: 504,
} as const;

export type ErrorCode = keyof typeof STATUS_OF;

export function isErrorCode(text: unknown): text is ErrorCode {
  return typeof text === "string" && Object.hasOwn(STATUS_OF, text);
}

/** An error response. An API may have a class of its own. */
export abstract class Failure extends Error {
  abstract readonly status: number;
  abstract readonly headers: Readonly<Record<string, string>>;
}

/** Whether the caller's permissions do not suffice. */
export function isDenial(cause: unknown): boolean {
  return cause instanceof Failure && (cause.status === 401 || cause.status === 403);
}

/**
 * A failure by its code. The native API shows it as it is. Other APIs translate the codes that come from
 * code which all APIs share.
 */
export class ApiError extends Failure {
  override readonly name = "ApiError";
  readonly code: ErrorCode;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly headers: Readonly<Record<string, string>>;
  readonly status: number;

  constructor(
    code: ErrorCode,
    message: string,
    more: {
      readonly fields?: Readonly<Record<string, unknown>>;
      readonly headers?: Readonly<Record<string, string>>;
      /** Overrides the status that belongs to the code. */
      readonly status?: number;
    } = {},
  ) {
    super(message);
    this.code = code;
    this.fields = more.fields ?? {};
    // Without it a client library need not know that a token would help.
    this.headers = { ...(code === "unauthenticated" ? { "WWW-Authenticate": "Bearer" } : {}), ...more.headers };
    this.status = more.status ?? STATUS_OF[code];
  }
}

export function noRoute(path: string): ApiError {
  return new ApiError("not_found", `There is no route ${path}: /swagger lists them all`);
}

export function noInstance(name: string, id: string): ApiError {
  return new ApiError("not_found", `There is no instance ${id} of ${name}: register it first`, {
    fields: { name, id },
  });
}

export function badRequest(field: string, message: string): ApiError {
  return new ApiError("bad_request", `${field} ${message}`, { fields: { field } });
}

/** The failure with which a gRPC stream ends. It keeps its status when the stream is forwarded. */
export interface StreamStatus {
  readonly code: number;
  readonly message: string;
}

export function isStreamStatus(cause: unknown): cause is StreamStatus {
  return (
    cause instanceof Error && !(cause instanceof DOMException) && "code" in cause && typeof cause.code === "number"
  );
}

import {
  BehindError,
  Failure,
  isWithoutLeader,
  TOKEN_SOURCE_HEADER,
  type ApiError,
  type ApiRequest,
  type ErrorCode,
} from "../../app/index.ts";
import type { Rejection } from "../../base/index.ts";

/** The codes of gRPC. */
export const CODE = {
  ok: 0,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

export type Code = (typeof CODE)[keyof typeof CODE];

/** The HTTP status of each code, for JSON. */
const STATUS: Readonly<Record<Code, number>> = {
  0: 200,
  2: 500,
  3: 400,
  4: 504,
  5: 404,
  7: 403,
  8: 429,
  9: 400,
  11: 400,
  12: 501,
  13: 500,
  14: 503,
  16: 401,
};

/**
 * A failed call. Clients recognise most errors by their text, so each is word for word that of etcd. Konsul's
 * own sentences begin with a capital letter.
 */
export class EtcdError extends Failure {
  override readonly name = "EtcdError";
  readonly code: Code;
  readonly status: number;
  readonly headers = {};

  constructor(code: Code, text: string, status = STATUS[code]) {
    super(/^(?:etcdserver: |grpc: |mutex: |election: |[A-Z"])/.test(text) ? text : `etcdserver: ${text}`);
    this.code = code;
    this.status = status;
  }
}

export function invalid(text: string): EtcdError {
  return new EtcdError(CODE.invalidArgument, text);
}

export function bodyTooLarge(bytesMax: number): EtcdError {
  return new EtcdError(CODE.invalidArgument, `The body exceeds ${bytesMax} bytes`, 413);
}

/** The agent's budget has no room for a request. */
export function overLimit(reason: string): EtcdError {
  return new EtcdError(CODE.resourceExhausted, `Nothing was done, because ${reason}: try again later`);
}

/** For a request that was evicted before it had arrived whole. */
export function toRefusal({ limit, reason }: Rejection): EtcdError {
  if (limit !== "deadline") return overLimit(reason);
  return new EtcdError(CODE.deadlineExceeded, `Nothing was done: the agent ${reason}`, 408);
}

export const COMPACTED = "mvcc: required revision has been compacted";

/** etcd's equivalents of the failures that all APIs share. */
const KNOWN: Partial<Record<ErrorCode, readonly [Code, string]>> = {
  no_leader: [CODE.unavailable, "no leader"],
  not_leader: [CODE.unavailable, "no leader"],
  timeout: [CODE.unavailable, "request timed out"],
  outcome_unknown: [CODE.unavailable, "request timed out"],
  shutting_down: [CODE.unavailable, "server stopped"],
  overloaded: [CODE.resourceExhausted, "too many requests"],
  rate_limited: [CODE.resourceExhausted, "too many requests"],
  unauthenticated: [CODE.unauthenticated, "invalid auth token"],
  permission_denied: [CODE.permissionDenied, "permission denied"],
  disk_full: [CODE.resourceExhausted, "mvcc: database space exceeded"],
  state_full: [CODE.resourceExhausted, "mvcc: database space exceeded"],
  too_large: [CODE.invalidArgument, "request is too large"],
  forgotten: [CODE.outOfRange, COMPACTED],
};

const OTHERS: Partial<Record<ErrorCode, Code>> = {
  not_found: CODE.unimplemented,
  method_not_allowed: CODE.unimplemented,
  internal: CODE.internal,
  conflict: CODE.failedPrecondition,
  untrusted_node: CODE.unavailable,
  stale: CODE.unavailable,
  restore_pending: CODE.unavailable,
};

export function toEtcdError(failure: Failure, request: ApiRequest): EtcdError {
  if (failure instanceof EtcdError) return failure;
  if (!isApiError(failure)) return new EtcdError(CODE.internal, failure.message);
  if (failure.code === "unauthenticated" && !request.headers.has("authorization")) return withoutUser(failure, request);
  // On the text "no leader", Go's client closes all its watches instead of reconnecting. Only `checkLeader` may cause that.
  if (isWithoutLeader(failure) && /\/v3\/watch(?:\?|$)/.test(request.url))
    return new EtcdError(CODE.unavailable, failure.message);
  // Clients retry a read at their next endpoint, whatever keeps this server behind.
  if (failure instanceof BehindError) return new EtcdError(CODE.unavailable, failure.message);
  const known = KNOWN[failure.code];
  return known === undefined
    ? new EtcdError(OTHERS[failure.code] ?? CODE.invalidArgument, failure.message)
    : new EtcdError(...known);
}

function withoutUser({ status }: Failure, request: ApiRequest): EtcdError {
  // etcdctl's health probe counts this error as healthy.
  if (isByCertificate(request)) return new EtcdError(CODE.permissionDenied, "permission denied");
  // So Go's client learns that it must authenticate. The status marks it as a denial in the log.
  return new EtcdError(CODE.invalidArgument, "user name is empty", status);
}

/** The client has a verified certificate, and no token of its own. The certificate may stand for no user. */
export function isByCertificate({ headers }: ApiRequest): boolean {
  return headers.get(TOKEN_SOURCE_HEADER) === "certificate";
}

function isApiError(failure: Failure): failure is ApiError {
  return failure.name === "ApiError";
}

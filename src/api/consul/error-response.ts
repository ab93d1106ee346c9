import {
  ApiError,
  DatacenterError,
  otherDatacenterOf,
  UnlinkedError,
  UnstoredError,
  type ErrorCode,
  type Failure,
} from "../../app/index.ts";
import type { RejectedRequest } from "../http/index.ts";
import { ConsulError, serverError } from "./consul-error.ts";
import { json } from "./reply.ts";
import { respond } from "./respond.ts";

/** The responses of the status routes while no server is known. */
const WITHOUT_SERVERS = new Map<string, unknown>([
  ["/v1/status/leader", ""],
  ["/v1/status/peers", []],
]);

/** Renders a failure as plain text, as Consul does. */
export function errorResponse(failure: Failure, refused: RejectedRequest): Response {
  const isShared = failure instanceof ApiError;
  const empty = isShared && failure.code === "no_leader" ? WITHOUT_SERVERS.get(refused.pathname) : undefined;
  if (empty !== undefined && !isForOtherDatacenter(refused)) return respond(json(empty), refused);
  const { status, message, headers } = isShared ? toConsulError(failure, refused) : failure;
  return respond({ status, body: { text: message }, headers }, refused);
}

/** That one may well have servers. */
function isForOtherDatacenter({ context, request }: RejectedRequest): boolean {
  return context !== undefined && otherDatacenterOf(context, new URL(request.url)) !== undefined;
}

/** Only a server can tell: a client agent has just the valid tokens of its own clients. */
function lacksTokens({ context }: RejectedRequest): boolean {
  return context !== undefined && "peerAddress" in context && context.replica.fsm.acl.tokenCount === 0;
}

/** Codes without a mapping keep the native API's message. */
function toConsulError(error: ApiError, refused: RejectedRequest): ConsulError {
  const { code, message, status, headers } = error;
  if (error instanceof UnlinkedError) return serverError("No path to datacenter");
  if (error instanceof UnstoredError) return serverError(message);
  if (error instanceof DatacenterError)
    return new ConsulError(Math.min(status, 500), status === 403 ? `Permission denied: ${message}` : message, headers);
  // Consul never returns a status above 500.
  return CONSUL_ERRORS[code]?.(error, refused) ?? new ConsulError(Math.min(status, 500), message, headers);
}

/** Consul's equivalents of the errors that all APIs share. Clients match these messages or their prefix. */
const CONSUL_ERRORS: Partial<Record<ErrorCode, (error: ApiError, refused: RejectedRequest) => ConsulError>> = {
  no_leader: ({ headers }) => new ConsulError(500, "No cluster leader", headers),
  stale: ({ message, headers }, { context }) =>
    new ConsulError(500, context?.replica.freshness().hasLeader === true ? message : "No cluster leader", headers),
  // Consul's clients do not follow redirects.
  not_leader: () => serverError("No cluster leader"),
  outcome_unknown: ({ message }) => serverError(`leadership lost while committing log: ${message}`),
  unauthenticated: (_, refused) => new ConsulError(403, lacksTokens(refused) ? NO_TOKENS : "ACL not found"),
  // Without a context, the ACLs have denied nothing: a guard's message says which host or origin is not accepted.
  permission_denied: ({ message }, { context }) =>
    new ConsulError(403, context === undefined ? `Permission denied: ${message}` : "Permission denied"),
  rate_limited: ({ headers }) => new ConsulError(429, "Your IP is issuing too many requests", headers),
  overloaded: ({ message, headers }) => new ConsulError(429, message, headers),
  not_found: (_, { pathname }) => new ConsulError(404, `404 page not found${PEERING.test(pathname) ? NO_PEERING : ""}`),
  method_not_allowed: ({ headers }, { request }) => wrongMethod(request.method, headers["Allow"] ?? ""),
  internal: ({ message }, { requestId }) => serverError(`${message} ${requestId}`),
};

const PEERING = /^\/v1\/(?:peerings?|exported-services)(?:\/|$)/;
const NO_PEERING = ": Konsul has no cluster peering. Link the clusters with konsul datacenter invite";

const NO_TOKENS =
  "ACL system must be bootstrapped before making any requests that require authorization: ACL not found";

/** `OPTIONS` succeeds, and lists the allowed methods. */
function wrongMethod(method: string, taken: string): ConsulError {
  const allowed = ["OPTIONS", ...taken.split(", ").filter((one) => one !== "HEAD")].join(",");
  const isAsked = method === "OPTIONS";
  return new ConsulError(isAsked ? 200 : 405, isAsked ? "" : `method ${method} not allowed`, { Allow: allowed });
}

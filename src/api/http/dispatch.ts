// Decides where and under which token a routed request of any API runs. The stages are:
// 1. `#chooseServer` takes the detour if this server is behind: the leader then serves the whole request.
// 2. `#awaitFreshState` delays a read until this server has the shown state, the newest that its clients may have seen,
//    here or through the leader. So a read after a detour never returns older data.
// 3. `#admit` rejects the request while the cluster waits for its backup, and applies a view as another token.
// 4. `#runRoute` runs the handler, which must check a permission.
// 5. `#finish` applies the budget to the response, and records metrics and logs.
// After an exception, `#recover` takes the detour if the server has fallen behind, or else makes the error's response.
import {
  ApiError,
  awaitedRestoreError,
  Caller,
  datacentersIn,
  Failure,
  isDenial,
  isServer,
  noRoute,
  otherDatacenterOf,
  untilReadable,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import { assert } from "../../base/index.ts";
import type { Tracing } from "../../telemetry/index.ts";
import type { Routed, Stage } from "./api.ts";
import type { Audit } from "./audit.ts";
import { rejectContentEncoding } from "./body.ts";
import { sizeOfResponse } from "./budget/response-size.ts";
import { countUsage } from "./count-usage.ts";
import { inNamedDatacenter } from "./datacenters/named-datacenter.ts";
import { DenialLog, type Denial } from "./denial-log.ts";
import type { Detour } from "./detour.ts";
import {
  hasBody,
  isServedBeforeRestore,
  mayTakeLong,
  SEEN_AS,
  skipsDetour,
  takesLinkToken,
  type Execute,
} from "./endpoint.ts";
import { fullResponse, type ApiResponse } from "./light.ts";
import { recordResponse } from "./record-response.ts";
import { requestId } from "./request-id.ts";
import type { RequestMetrics } from "./request-metrics.ts";
import { traceRequest } from "./trace-request.ts";

const LOGGED_KEY_LENGTH_MAX = 1024;

/** Where a request can run. */
export interface Places {
  readonly here: Execute;
  readonly detour: Detour | undefined;
}

type Result = ApiResponse | Promise<ApiResponse>;

/**
 * The methods after `#finish` handle waits, traces and failures. They are separate because their closures would cost
 * every request an allocation.
 */
export class Dispatcher {
  readonly #context: Context;
  readonly #metrics: RequestMetrics;
  readonly #execute: Execute;
  readonly #detour: Detour | undefined;
  readonly #audit: Audit;
  readonly #denials: DenialLog;

  constructor(context: Context, metrics: RequestMetrics, { here, detour }: Places, audit: Audit) {
    this.#context = context;
    this.#metrics = metrics;
    this.#execute = inNamedDatacenter(context, here);
    this.#detour = detour;
    this.#audit = audit;
    this.#denials = new DenialLog(context);
  }

  readonly serve: Stage = (routed) => {
    const { tracing } = this.#context;
    const incoming = requestContextOf(this.#context, routed, this.#audit);
    let response: Result;
    // From here on, `#finish` must be called exactly once.
    this.#metrics.inFlight += 1;
    try {
      response = tracing === undefined ? this.#chooseServer(routed, incoming) : this.#trace(tracing, routed, incoming);
    } catch (cause) {
      response = this.#recover(routed, incoming, cause);
    }
    if (response instanceof Promise) return this.#finishLater(routed, incoming, response);
    return this.#finish(routed, incoming, response);
  };

  #chooseServer(routed: Routed, incoming: RequestContext): Result {
    if (this.#detour?.takes(routed) === true) return this.#serveAtLeader(this.#detour, routed, incoming);
    return this.#awaitFreshState(routed, incoming);
  }

  /** The wait is here because some routes read the state without asking `Reads` first. */
  #awaitFreshState(routed: Routed, incoming: RequestContext): Result {
    const { replica } = this.#context;
    const isTooOld = replica.isOlderThanShown() && mustNotGoBack(this.#context, routed);
    const ready = isTooOld ? untilReadable(replica, { isConsistent: false }) : undefined;
    return ready === undefined ? this.#admit(routed, incoming) : this.#admitLater(routed, incoming, ready);
  }

  /** Rejects a request while the cluster waits for its backup, and decides under which token any other runs. */
  #admit(routed: Routed, incoming: RequestContext): Result {
    const { replica, access } = this.#context;
    const { endpoint } = routed;
    if (replica.mayAwaitRestore() && endpoint !== undefined && !isServedBeforeRestore(endpoint))
      throw awaitedRestoreError(replica);
    const accessor = access.isEnabled ? routed.request.headers.get(SEEN_AS) : null;
    if (accessor === null || isJudgedByServer(this.#context, routed)) return this.#runRoute(routed, incoming);
    return seenAs(incoming, accessor).then(async (other) => this.#runRoute(routed, other));
  }

  /** Runs the route, and asserts that it checked a permission. After a wait, a read must still have it. @throws Failure */
  #runRoute(routed: Routed, incoming: RequestContext): Result {
    const { endpoint, method, request } = routed;
    if (endpoint === undefined) throw noEndpoint(routed);
    const { caller } = incoming;
    if (takesLinkToken(endpoint, routed.url)) caller.acceptLinkToken();
    caller.checkLinkToken();
    if (hasBody(method)) rejectContentEncoding(request);
    const isLong = mayTakeLong(endpoint, routed.url);
    const refusal = isLong ? routed.listener?.admitLong?.(request, endpoint.isStream === true) : undefined;
    if (refusal !== undefined) throw refusal;
    const response = this.#execute(endpoint, incoming);
    if (!(response instanceof Promise)) return checked(incoming, response);
    return response.then((late) => {
      // This node may have learned of the token only now.
      if (incoming.effect === "read") caller.checkLinkToken();
      return checked(incoming, late);
    });
  }

  /** Records metrics, denials, operator actions and the audit log. */
  #finish(routed: Routed, incoming: RequestContext, made: ApiResponse): ApiResponse {
    const context = this.#context;
    this.#metrics.inFlight -= 1;
    const response = withinBudget(context, routed, incoming, made);
    const { status } = response;
    const { method, effect, endpoint, target } = routed;
    if (status === 401 || status === 403) {
      if (endpoint !== undefined) this.#denials.note(`${method} ${target.path}`, logFields(incoming, status));
    } else if (effect !== "read" && endpoint?.isOperatorAction === true)
      context.logger.info("Operator action", logFields(incoming, status));
    recordResponse(context, routed, incoming, status);
    if (isServer(context)) countUsage(context, routed, incoming.caller, response);
    const ended = this.#audit.end(routed, incoming, response);
    if (!shouldMove(context, routed, status)) return ended;
    const closing = fullResponse(ended);
    closing.headers.set("Connection", "close");
    return closing;
  }

  async #serveAtLeader(detour: Detour, routed: Routed, incoming: RequestContext): Promise<ApiResponse> {
    return detour
      .serve(routed, incoming, () => this.#awaitFreshState(routed, incoming))
      .catch((cause: unknown) => this.#reject(routed, incoming, cause));
  }

  #admitLater(routed: Routed, incoming: RequestContext, ready: Promise<unknown>): Result {
    return ready.then(async () => this.#admit(routed, incoming));
  }

  #finishLater(routed: Routed, incoming: RequestContext, response: Promise<ApiResponse>): Result {
    return response.then(
      (late) => this.#finish(routed, incoming, late),
      async (cause: unknown) => this.#finish(routed, incoming, await this.#recover(routed, incoming, cause)),
    );
  }

  /** Runs a request in a span, which also ends after an exception. */
  #trace(tracing: Tracing, routed: Routed, incoming: RequestContext): Result {
    const { request, target, endpoint } = routed;
    const failed = (cause: unknown): Result => this.#recover(routed, incoming, cause);
    const span = { request, route: target.path, requestId: incoming.requestId, isPolled: endpoint?.isPolled === true };
    return traceRequest(tracing, span, () => {
      try {
        const response = this.#chooseServer(routed, incoming);
        return response instanceof Promise ? response.catch(failed) : response;
      } catch (cause) {
        return failed(cause);
      }
    });
  }

  /** Finds a response for a request that has failed, and never fails itself. */
  #recover(routed: Routed, incoming: RequestContext, cause: unknown): Result {
    const detour = this.#detour;
    if (detour?.takesFailed(routed, incoming, cause) === true) return this.#serveAtLeader(detour, routed, incoming);
    return this.#reject(routed, incoming, cause);
  }

  #reject(routed: Routed, { trail, requestId: id }: RequestContext, cause: unknown): Response {
    if (trail !== undefined) trail.isRejected = cause instanceof ApiError && cause.status === 503;
    return errorResponse(this.#context, routed, id, cause);
  }
}

/** Whether a request needs the shown state: it reads this datacenter, could take the detour, and has no `max_stale`. */
function mustNotGoBack(context: Context, { endpoint, effect, url }: Routed): boolean {
  if (effect !== "read" || endpoint === undefined || skipsDetour(endpoint, url)) return false;
  const isRemote = endpoint.withOtherDatacenter === "forwarded" && otherDatacenterOf(context, url) !== undefined;
  return !isRemote && !url.searchParams.has("max_stale");
}

function requestContextOf(context: Context, routed: Routed, audit: Audit): RequestContext {
  const { request, method, url, target, effect, origin, listener } = routed;
  const { api, nameAt } = target;
  const { pathname } = url;
  const takesToken = context.access.isEnabled || !isServer(context);
  const caller = new Caller(context, takesToken ? api.secretOf(request, url) : undefined);
  return {
    startedAt: context.clock.now() - (origin.kind === "follower" ? origin.waitedMs : 0),
    request,
    method,
    url,
    effect,
    origin,
    listener,
    requestId: requestId(request),
    rawName: nameAt === undefined ? "" : pathname.slice(nameAt.from, pathname.length - nameAt.rest),
    caller,
    trail: audit.begin(routed, caller),
  };
}

function checked({ method, url, effect, caller }: RequestContext, response: ApiResponse): ApiResponse {
  assert(caller.isDecided, () => `Nothing asked whether ${method} ${url.pathname} is allowed`);
  if (effect === "read") caller.confirm();
  return response;
}

/**
 * Whether the client should reconnect, as a TCP load balancer moves only new connections to another server. A blocking
 * query succeeds at a server that is cut off, but would never see a change there.
 */
function shouldMove({ replica }: Context, { origin, endpoint, url }: Routed, status: number): boolean {
  if (origin.kind !== "client") return false;
  if (replica.lag.isLongCutOff) return status >= 500 || mayTakeLong(endpoint, url);
  return status >= 500 && replica.refusal() !== undefined;
}

/** Only a read can be refused for the size of its response: anything else has happened. */
function withinBudget(context: Context, routed: Routed, incoming: RequestContext, response: ApiResponse): ApiResponse {
  const size = sizeOfResponse(response);
  const refusal = size && routed.listener?.admitResponse?.(routed.request, size, routed.effect === "read");
  return refusal === undefined ? response : errorResponse(context, routed, incoming.requestId, refusal);
}

/** A client agent passes on a request for another datacenter with its headers, and may know neither token. */
function isJudgedByServer(context: Context, { endpoint, url }: Routed): boolean {
  return (
    !isServer(context) && endpoint?.withOtherDatacenter === "forwarded" && otherDatacenterOf(context, url) !== undefined
  );
}

/** The same read by the token with this accessor. @throws ApiError */
async function seenAs(incoming: RequestContext, accessor: string): Promise<RequestContext> {
  const { caller, effect } = incoming;
  if (effect !== "read") throw new ApiError("permission_denied", `A request with ${SEEN_AS} changes nothing`);
  return { ...incoming, caller: await caller.whenKnown(() => caller.seenAs(accessor)) };
}

/** Turns an exception into a response in the format of the route's API. */
function errorResponse(context: Context, { request, url, target }: Routed, id: string, cause: unknown): Response {
  const given = cause instanceof Failure ? cause : unexpected(context, id, cause);
  // While the cluster waits for its backup, a denial reports that wait instead: the restore may bring the token.
  const { replica, access } = context;
  const failure = isDenial(given) && replica.mayAwaitRestore() ? awaitedRestoreError(replica, access) : given;
  return target.api.refuse(failure, { request, pathname: url.pathname, requestId: id, context });
}

/** An unexpected failure goes to the log, and the client gets only the request id. */
function unexpected({ logger }: Pick<Context, "logger">, id: string, cause: unknown): ApiError {
  // The client disconnected in the middle of its request.
  if (cause instanceof DOMException && cause.name === "AbortError")
    return new ApiError("bad_request", "The body ended early: nothing was done", { fields: { field: "body" } });
  const error = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
  logger.error("A request failed in an unexpected way", { request_id: id, error });
  return new ApiError("internal", "This request failed in an unexpected way; the log has more under the request id");
}

function noEndpoint({ target, method, url }: Routed): ApiError {
  const methods = Object.keys(target.endpoints);
  const hint = /.\/$/.test(url.pathname) ? ". If a name or an ID belongs after the path's last slash, it is empty" : "";
  if (methods.length === 0) return new ApiError("not_found", `${noRoute(url.pathname).message}${hint}`);
  const allowed = methods.flatMap((name) => (name === "GET" ? ["GET", "HEAD"] : [name])).join(", ");
  return new ApiError("method_not_allowed", `This route takes ${allowed}, not ${method}${hint}`, {
    headers: { Allow: allowed },
  });
}

/** With the token's accessor, never its secret. */
function logFields({ method, url, requestId: request_id, caller }: RequestContext, status: number): Denial {
  // The native API also takes the key as a parameter. The rest of the query may hold a secret.
  const key = url.searchParams.get("key")?.slice(0, LOGGED_KEY_LENGTH_MAX);
  const subject = caller.isOff ? undefined : caller.identity?.subject;
  const actor = { actor: caller.actor, ...(subject && { auth_method: subject.method, subject: subject.name }) };
  const dc = datacentersIn(url)[0]?.slice(0, LOGGED_KEY_LENGTH_MAX);
  const named = { ...(key === undefined ? {} : { key }), ...(dc === undefined ? {} : { dc }) };
  return { method, path: url.pathname, ...named, ...actor, status, request_id };
}

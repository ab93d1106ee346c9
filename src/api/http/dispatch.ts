import {
  ApiError,
  Caller,
  Failure,
  noRoute,
  type Context,
  type RequestContext,
  type RequestUrl,
} from "../../app/index.ts";
import { assert } from "../../base/index.ts";
import type { Tracing } from "../../telemetry/index.ts";
import type { Api, Target } from "./api.ts";
import { refuseEncoded } from "./body.ts";
import { DenialLog } from "./denial-log.ts";
import type { Endpoint } from "./endpoint.ts";
import { recordResponse } from "./record-response.ts";
import { requestId } from "./request-id.ts";
import type { RequestMetrics } from "./request-metrics.ts";
import { traceRequest } from "./trace-request.ts";

/** The accessor id of the token whose view an administrator wants to see. */
const SEEN_AS = "X-Konsul-As";

export type Dispatch = (target: Target, request: Request, url: RequestUrl) => Response | Promise<Response>;

/**
 * Runs the route of a request, whichever API it belongs to, and gives account of it: metrics, traces, and the log of
 * denials and operators' actions. An answer without waiting needs no promise, which keeps local reads cheap.
 */
export function createDispatch(deps: Context, metrics: RequestMetrics): Dispatch {
  const denials = new DenialLog(deps);
  const finish = (target: Target, asked: RequestContext, response: Response): Response => {
    metrics.inFlight -= 1;
    const { status } = response;
    if (isDenial(status) || !isRead(asked.method)) logDecision(deps, denials, { target, asked, status });
    recordResponse(deps, target, asked, status);
    return response;
  };
  return (target, request, url) => {
    const { api } = target;
    const asked = askedOf(deps, target, request, url);
    let answer: Response | Promise<Response>;
    // From here on, `finish` must be called exactly once.
    metrics.inFlight += 1;
    try {
      answer = deps.tracing === undefined ? work(deps, target, asked) : tracedWork(deps, deps.tracing, target, asked);
    } catch (cause) {
      answer = refusal(deps, api, asked, cause);
    }
    return answer instanceof Response
      ? finish(target, asked, answer)
      : answer.then(
          (response) => finish(target, asked, response),
          (cause: unknown) => finish(target, asked, refusal(deps, api, asked, cause)),
        );
  };
}

function askedOf(deps: Context, { api, nameAt }: Target, request: Request, url: RequestUrl): RequestContext {
  const { pathname } = url;
  return {
    startedAt: deps.clock.now(),
    request,
    method: request.method,
    url,
    requestId: requestId(request),
    rawName: nameAt === undefined ? "" : pathname.slice(nameAt.from, pathname.length - nameAt.rest),
    caller: new Caller(deps, deps.access.isEnabled ? api.secretOf(request, url) : undefined),
  };
}

/** Turns an exception into an answer in the API's own words. */
export function refusal(
  deps: Context,
  api: Api,
  { request, url, requestId: id }: Pick<RequestContext, "request" | "url" | "requestId">,
  cause: unknown,
): Response {
  const refused = { request, pathname: url.pathname, requestId: id, deps };
  return api.refuse(cause instanceof Failure ? cause : unexpected(deps, id, cause), refused);
}

/** An unexpected failure goes to the log, and the client gets its id alone. */
function unexpected({ logger }: Pick<Context, "logger">, id: string, cause: unknown): ApiError {
  if (isCutOff(cause)) {
    return new ApiError("bad_request", "The body ended early: nothing was done", { fields: { field: "body" } });
  }
  const error = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
  logger.error("A request failed in an unexpected way", { request_id: id, error });
  return new ApiError("internal", "This request failed in an unexpected way; the log has more under the request id");
}

/** Whether the client went away in the middle of its request. It will not read the answer. */
function isCutOff(cause: unknown): boolean {
  return cause instanceof DOMException && cause.name === "AbortError";
}

export function isRead(method: string): boolean {
  return method === "GET" || method === "HEAD" || method === "OPTIONS";
}

/** Runs the route, and asserts that it asked for a right. After a wait, the rights must still hold. @throws Failure */
function work(deps: Context, target: Target, asked: RequestContext): Response | Promise<Response> {
  const accessor = deps.access.isEnabled ? asked.request.headers.get(SEEN_AS) : null;
  return accessor === null ? workAs(deps, target, asked) : workSeenAs(deps, target, asked, accessor);
}

function workAs(deps: Context, target: Target, asked: RequestContext): Response | Promise<Response> {
  const endpoint = endpointOf(target, asked.method);
  if (endpoint === undefined) throw notTaken(target, asked);
  if (!isRead(asked.method)) refuseEncoded(asked.request);
  const answer = endpoint.answer(deps, asked);
  return answer instanceof Response ? checked(asked, answer) : answer.then((response) => checked(asked, response));
}

/** Answers a read as the token with this accessor would get it. */
// oxlint-disable-next-line max-params -- the first three are those of `work`
async function workSeenAs(deps: Context, target: Target, asked: RequestContext, accessor: string): Promise<Response> {
  const { caller } = asked;
  if (!isRead(asked.method)) throw new ApiError("permission_denied", `A request with ${SEEN_AS} changes nothing`);
  return workAs(deps, target, { ...asked, caller: await caller.whenKnown(() => caller.seenAs(accessor)) });
}

function checked({ method, url, caller }: RequestContext, response: Response): Response {
  assert(caller.isDecided, () => `Nothing asked whether ${method} ${url.pathname} is allowed`);
  if (isRead(method)) caller.confirm();
  return response;
}

/** `work` in a span, which also ends after an exception. */
function tracedWork(
  deps: Context,
  tracing: Tracing,
  target: Target,
  asked: RequestContext,
): Response | Promise<Response> {
  const { request, method, requestId: id } = asked;
  const failed = (cause: unknown): Response => refusal(deps, target.api, asked, cause);
  const isPolled = endpointOf(target, method)?.isPolled === true;
  return traceRequest(tracing, { request, route: target.path, requestId: id, isPolled }, () => {
    try {
      const answer = work(deps, target, asked);
      return answer instanceof Response ? answer : answer.catch(failed);
    } catch (cause) {
      return failed(cause);
    }
  });
}

function endpointOf({ endpoints }: Target, method: string): Endpoint | undefined {
  if (method === "HEAD" || (method === "OPTIONS" && endpoints.GET?.takesOptions === true)) return endpoints.GET;
  return method === "GET" || method === "PUT" || method === "POST" || method === "DELETE"
    ? endpoints[method]
    : undefined;
}

function notTaken({ endpoints }: Target, { method, url }: RequestContext): ApiError {
  const taken = Object.keys(endpoints);
  if (taken.length === 0) return noRoute(url.pathname);
  const allowed = taken.flatMap((name) => (name === "GET" ? ["GET", "HEAD"] : [name])).join(", ");
  return new ApiError("method_not_allowed", `This route takes ${allowed}, not ${method}`, {
    headers: { Allow: allowed },
  });
}

function isDenial(status: number): boolean {
  return status === 401 || status === 403;
}

interface Answered {
  readonly target: Target;
  readonly asked: RequestContext;
  readonly status: number;
}

/** Logs denials and the actions of operators with the token's accessor, never with its secret. */
function logDecision(deps: Context, denials: DenialLog, { target, asked, status }: Answered): void {
  const { method, url, requestId: request_id, caller } = asked;
  const endpoint = endpointOf(target, method);
  if (endpoint === undefined || (!isDenial(status) && (isRead(method) || endpoint.isOperatorAction !== true))) return;
  const fields = { method, path: url.pathname, actor: caller.actor, status, request_id };
  if (isDenial(status)) denials.note(`${method} ${target.path}`, fields);
  else deps.logger.info("An operator's action", fields);
}

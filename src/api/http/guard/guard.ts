import { addressOf, ApiError, type RateLimit } from "../../../app/index.ts";
import type { Routed, Stage } from "../api.ts";
import { mayWait } from "../endpoint.ts";
import { fullResponse, type ApiResponse } from "../light.ts";
import type { App } from "../listener.ts";
import { requestId } from "../request-id.ts";
import { INVALID_URL } from "../request-url.ts";
import type { BlockingRequestLimit } from "./blocking-request-limit.ts";
import type { Cors } from "./cors.ts";
import { without401ForWebUi } from "./web-ui.ts";

export interface Guards {
  readonly cors: Cors;
  readonly limit: RateLimit;
  readonly waiting: BlockingRequestLimit;
}

const CROSS_ORIGIN = "Pages of this origin may not use the API: it is not in http.cors_origins";
const TOO_OFTEN = "This address sends more requests than http.rate_limit allows: nothing was done, try again later";
const TOO_MANY_WAITING =
  "This address has as many blocking queries and watches as limits.max_watchers_per_address allows: try again later";

/**
 * Rejects pages of other origins, which could otherwise reach the agent through a browser in its network, and clients
 * that exceed the rate limit or the limit of blocking requests.
 */
export function guarded(next: Stage, guards: Guards): Stage {
  const { cors, limit, waiting } = guards;
  const serve = without401ForWebUi(next);
  const sameOrigin: Stage = (routed) =>
    cors.isFromStranger(routed.request)
      ? reject(routed, new ApiError("permission_denied", CROSS_ORIGIN))
      : serve(routed);
  const limited = limit.isOff && waiting.isOff ? sameOrigin : withLimits(sameOrigin, guards);
  // Another promise would delay every write.
  if (cors.isOff) return limited;
  return (routed) => {
    const { request, url } = routed;
    const preflight = url === INVALID_URL ? undefined : cors.preflight(request);
    if (preflight !== undefined) return preflight;
    const response = limited(routed);
    const allow = (given: ApiResponse): Response => cors.allow(request, fullResponse(given));
    return response instanceof Promise ? response.then(allow) : allow(response);
  };
}

/** CORS alone, for an agent that has no routes yet. */
export function allowOrigins(app: App, cors: Cors): App {
  return {
    fetch: async (request, listener) =>
      cors.preflight(request) ?? cors.allow(request, await app.fetch(request, listener)),
  };
}

function withLimits(next: Stage, { limit, waiting }: Guards): Stage {
  return (routed) => {
    const { endpoint, effect, url } = routed;
    // A limit must not turn a healthy service critical, or end a lock.
    const isRateLimited = !limit.isOff && effect !== "heartbeat" && endpoint?.isUnlimited !== true;
    const isCounted = !waiting.isOff && mayWait(endpoint, url);
    if (!isRateLimited && !isCounted) return next(routed);
    const client = addressOf(routed);
    const waitSeconds = isRateLimited ? limit.take(client) : 0;
    if (waitSeconds > 0) return reject(routed, overLimit(TOO_OFTEN, waitSeconds));
    if (!isCounted) return next(routed);
    return waiting.run(client, next, routed) ?? reject(routed, overLimit(TOO_MANY_WAITING, 1));
  };
}

function overLimit(message: string, seconds: number): ApiError {
  return new ApiError("rate_limited", message, { headers: { "Retry-After": String(Math.ceil(seconds)) } });
}

function reject({ request, url, target }: Routed, failure: ApiError): Response {
  return target.api.refuse(failure, { request, pathname: url.pathname, requestId: requestId(request) });
}

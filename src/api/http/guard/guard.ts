import { ApiError, type RequestUrl } from "../../../app/index.ts";
import { apiOf, refuseEarly, type Api } from "../api.ts";
import type { App } from "../app.ts";
import { isSignOfLife, probeOf } from "../probe.ts";
import { RequestUrls } from "../request-url.ts";
import type { Cors } from "./browser.ts";
import type { RateLimit } from "./rate-limit.ts";
import { mayWait, type WaitingLimit } from "./waiting-limit.ts";

export interface GuardOptions {
  /** They word the refusals. */
  readonly apis: readonly Api[];
  readonly cors: Cors;
  readonly limit: RateLimit;
  readonly waiting: WaitingLimit;
}

/**
 * Stands before all APIs. It refuses pages of other origins, which could otherwise use a browser in this network to
 * reach the agent, and clients that ask too often or let too many reads wait.
 */
export function guard(app: App, options: GuardOptions): App {
  const { apis, cors, limit, waiting } = options;
  const facing: App = {
    fetch: (request, clients) =>
      cors.isFromStranger(request)
        ? refuseEarly(apis, { request, url: URL.parse(request.url) ?? undefined }, stranger())
        : app.fetch(request, clients),
  };
  return cors.isOff && limit.isOff && waiting.isOff ? facing : limited(facing, options);
}

/** Lets the pages of these origins see the answers, and nothing else. */
export function allowOrigins(app: App, cors: Cors): App {
  return {
    fetch: async (request, clients) =>
      cors.preflight(request) ?? allowed(cors, request, await app.fetch(request, clients)),
  };
}

function limited(app: App, { apis, cors, limit, waiting }: GuardOptions): App {
  const urls = new RequestUrls();
  return {
    fetch: (request, clients) => {
      // A request with an invalid host counts as well. The application refuses it.
      const url = urls.of(request.url);
      const preflight = url === undefined ? undefined : cors.preflight(request);
      if (preflight !== undefined) return preflight;
      const refuse = (message: string, seconds: number): Response =>
        refuseEarly(apis, { request, url }, new ApiError("rate_limited", message, { headers: retryAfter(seconds) }));
      const isLimited = !limit.isOff && (url === undefined || !isAlwaysAnswered(apis, url));
      const isCounted = !waiting.isOff && url !== undefined && mayWait(url);
      const client = isLimited || isCounted ? (clients?.requestIP(request)?.address ?? "") : "";
      const waitSeconds = isLimited ? limit.take(client) : 0;
      if (waitSeconds > 0) return allowed(cors, request, refuse(TOO_OFTEN, waitSeconds));
      const answer = isCounted
        ? (waiting.answer(client, () => app.fetch(request, clients)) ?? refuse(TOO_MANY_WAITING, 1))
        : app.fetch(request, clients);
      // Another promise would delay every write.
      if (cors.isOff) return answer;
      if (answer instanceof Response) return allowed(cors, request, answer);
      return answer.then((response) => allowed(cors, request, response));
    },
  };
}

const TOO_OFTEN = "This address sends more requests than http.rate_limit allows: nothing was done, try again later";
const TOO_MANY_WAITING =
  "This address has as many waiting reads as limits.max_watchers_per_address allows: try again later";

/**
 * Orchestrators ask from one address for all, and restart an agent that does not answer. A limit must not make a
 * healthy service critical either.
 */
function isAlwaysAnswered(apis: readonly Api[], { pathname }: RequestUrl): boolean {
  return probeOf(pathname) !== undefined || isSignOfLife(pathname) || apiOf(apis, pathname).isUnlimited === true;
}

function allowed(cors: Cors, request: Request, response: Response): Response {
  cors.allow(request, response);
  return response;
}

function stranger(): ApiError {
  const message = "Pages of this origin may not use the API: http.cors_origins does not name it";
  return new ApiError("permission_denied", message);
}

function retryAfter(seconds: number): Readonly<Record<string, string>> {
  return { "Retry-After": String(Math.ceil(seconds)) };
}

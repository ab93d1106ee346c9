import type { Context } from "../../app/index.ts";
import { createDispatch } from "./dispatch.ts";
import { PlainReads } from "./plain-reads.ts";
import { requestId } from "./request-id.ts";
import type { RequestMetrics } from "./request-metrics.ts";
import { badHost, RequestUrls } from "./request-url.ts";
import type { RouteTable } from "./route-table.ts";

/** Gives the client's address of a request. The HTTP server implements it. Call it only when needed, as it is slow. */
export interface Clients {
  requestIP(request: Request): { readonly address: string } | null;
}

export interface App {
  /** `clients` is missing if the request comes from another node or from a test. */
  readonly fetch: (request: Request, clients?: Clients) => Response | Promise<Response>;
}

/** Answers the requests of all APIs in the table. Tests call it without a socket. */
export function createApp(deps: Context, table: RouteTable, requests: RequestMetrics): App {
  const urls = new RequestUrls();
  const dispatch = createDispatch(deps, requests);
  const keyRoutes = table.apis.flatMap(({ keys }) => {
    if (keys === undefined) return [];
    const target = table.target(keys.path);
    const reads = new PlainReads(deps, target, keys.show);
    return [{ target, matches: keys.matches, reads, writes: keys.writes?.(deps, target, requests) }];
  });
  const refuseHost = (request: Request): Response => {
    const { api, metrics } = table.target("/*");
    const refused = { request, pathname: "", requestId: requestId(request), deps };
    const response = api.refuse(badHost(), refused);
    metrics.answered(request.method, response.status, 0);
    return response;
  };
  return {
    fetch: (request) => {
      const url = urls.of(request.url);
      // The path is ambiguous then, so no route may answer.
      if (url === undefined) return refuseHost(request);
      for (const { target, matches, reads, writes } of keyRoutes)
        if (matches(url.pathname))
          return reads.answer(request, url) ?? writes?.(request, url) ?? dispatch(target, request, url);
      return dispatch(table.find(request), request, url);
    },
  };
}

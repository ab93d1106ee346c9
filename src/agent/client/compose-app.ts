import { audited, createApp, RouteTable, type Api, type App, type Endpoint } from "../../api/http/index.ts";
import type { Context } from "../../app/index.ts";
import { apisOf, withGuards } from "../compose-http.ts";
import type { HttpParts } from "../server/compose-app.ts";

/** The HTTP application of a machine that is no server. `answerOf` gives the answer of each route. */
export function composeForMachine(
  deps: Context,
  parts: Pick<HttpParts, "config" | "requests" | "audit"> & { readonly answerOf: AnswerOf },
): App {
  const { config, requests, audit, answerOf } = parts;
  const apis = apisOf(config).map(({ keys, ...api }): Api => ({
    ...api,
    // A machine writes no keys itself. It has none either, so that every read takes the route.
    ...(keys === undefined ? {} : { keys: { path: keys.path, matches: keys.matches, show: keys.show } }),
    addRoutes: (routes) =>
      api.addRoutes({
        add: (method, path, endpoint, described) =>
          routes.add(method, path, { ...endpoint, answer: answerOf(method, path, endpoint) }, described),
        described: routes.described,
      }),
  }));
  const table = new RouteTable(apis, requests);
  const app = createApp(deps, table, requests);
  const noted = audit === undefined ? app : audited(app, { ...deps, apis: table.apis, write: audit });
  return withGuards(noted, table.apis, { config, clock: deps.clock });
}

export type AnswerOf = (method: string, path: string, endpoint: Endpoint) => Endpoint["answer"];

import type { Method, RouteDescription } from "../../http/index.ts";
import { addRoutes } from "../all-routes.ts";
import type { RouteOptions } from "../route.ts";
import { Router } from "../router.ts";
import type { Schema } from "../../../app/index.ts";

interface DeclaredResponse {
  readonly description: string;
  readonly content: Readonly<Record<string, { readonly schema: Schema }>>;
}

export interface DeclaredRoute extends Omit<RouteOptions, "responses"> {
  readonly method: Method;
  /** As in the OpenAPI document: `/kv/{key}`. */
  readonly path: string;
  readonly responses: Readonly<Record<string, DeclaredResponse>>;
}

/** The documented routes of the native API, for tests and for the generated reference. */
export function declaredRoutes(): readonly DeclaredRoute[] {
  const routes: DeclaredRoute[] = [];
  const add = (method: Method, path: string, _: unknown, described?: RouteDescription): void => {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `describeRoute` keeps all options of a route
    if (described !== undefined)
      routes.push({ ...described, method, path: path.replace(/:(\w+)/, "{$1}") } as DeclaredRoute);
  };
  addRoutes(new Router({ add }), { isMetricsPublic: false });
  return routes;
}

/** The schemas with a title that responses use, sorted by title. */
export function namedSchemas(): readonly Schema[] {
  const named = new Set<Schema>();
  const visit = (schema: Schema | false | undefined): void => {
    if (typeof schema !== "object" || named.has(schema)) return;
    if (schema.title !== undefined) named.add(schema);
    const { items, additionalProperties, anyOf = [], properties = {} } = schema;
    for (const part of [items, additionalProperties, ...anyOf, ...Object.values(properties)]) visit(part);
  };
  for (const { responses } of declaredRoutes())
    for (const { content } of Object.values(responses)) for (const { schema } of Object.values(content)) visit(schema);
  return [...named].toSorted((a, b) => ((a.title ?? "") < (b.title ?? "") ? -1 : 1));
}

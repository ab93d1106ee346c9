import { Elysia, t } from "elysia";
import { toOpenAPISchema } from "@elysiajs/openapi/openapi";
import { describeOperation, type Routes } from "../http/index.ts";

/** The OpenAPI document of all APIs. */
export function describeApi({ described }: Pick<Routes, "described">, version: string): object {
  // The plugin reads the routes out of a router.
  const elysia = new Elysia({ strictPath: true });
  for (const { api, method, path: written, described: route } of described) {
    const path = written.replace(/\{(\w+)\}/, ":$1");
    elysia.route(method, path, () => "", { config: {}, detail: describeOperation(api.name, method, path, route) });
  }
  // It would put the bare names of a path's parameters in place of all that the route states about its own.
  const nothing = t.Unknown();
  const stated = { params: t.Object({}), query: nothing, headers: nothing, body: nothing, response: {} };
  const references = Object.fromEntries(
    elysia.routes.map(({ path }) => [path, { get: stated, put: stated, post: stated, delete: stated }]),
  );
  const { paths } = toOpenAPISchema(elysia, {}, references, undefined, "3.0.3");
  return {
    openapi: "3.0.3",
    info: {
      title: "Konsul",
      version,
      description:
        "Reads are local by default: fast, and possibly stale. Add ?consistent to any read, on any node, for a linearizable one.",
    },
    paths,
    components: { securitySchemes: { token: { type: "http", scheme: "bearer" } } },
    // Not needed where access control is off.
    security: [{ token: [] }, {}],
  };
}

import { Elysia, t } from "elysia";
import { toOpenAPISchema } from "@elysiajs/openapi/openapi";
import { assert, isObject } from "../../base/index.ts";
import { describeOperation, type Routes } from "../http/index.ts";
import { groupOf, GROUPS } from "./operation-groups.ts";
import { REQUEST_EXAMPLES } from "./request-examples.ts";

/** The OpenAPI document of all APIs. */
export function describeApi({ described }: Pick<Routes, "described">, version: string): object {
  const components = new Components();
  // The plugin reads the routes from a router.
  const elysia = new Elysia({ strictPath: true });
  for (const { method, path: written, described: route } of described) {
    const path = written.replace(/\{(\w+)\}/, ":$1");
    const example = REQUEST_EXAMPLES[`${method} ${path.replace(/:(\w+)/, "{$1}")}`];
    const detail = components.extractFrom(describeOperation(groupOf(path), method, path, { ...route, example }));
    elysia.route(method, path, () => "", { config: {}, detail });
  }
  // Without these, the plugin would replace the declared parameters with the bare names from the path.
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
    tags: Object.keys(GROUPS)
      .filter((name) => described.some(({ path }) => groupOf(path) === name))
      .map((name) => ({ name })),
    paths,
    components: { schemas: components.schemas, securitySchemes: { token: { type: "http", scheme: "bearer" } } },
    // No token is needed if ACLs are disabled.
    security: [{ token: [] }, {}],
  };
}

/** Collects the schemas that have a title. */
class Components {
  readonly schemas: Record<string, object> = {};
  readonly #sources = new Map<string, object>();

  /** A copy in which references replace these schemas. */
  extractFrom(source: object): object {
    return Object.fromEntries(Object.entries(source).map(([name, value]) => [name, this.#copy(value)]));
  }

  #copy(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#copy(item));
    if (!isObject(value)) return value;
    const { title } = value;
    if (typeof title !== "string") return this.extractFrom(value);
    assert((this.#sources.get(title) ?? value) === value, () => `Only one schema may have the title ${title}`);
    this.#sources.set(title, value);
    this.schemas[title] ??= this.extractFrom(value);
    return { $ref: `#/components/schemas/${title}` };
  }
}

import { toOpenAPISchema } from "@elysiajs/openapi/openapi";
import { t, type Elysia } from "elysia";
import { assert, isObject } from "../../base/index.ts";
import type { Operation } from "../http/index.ts";
import { groupOf, GROUPS } from "./operation-groups.ts";
import { REQUEST_EXAMPLES } from "./request-examples.ts";

/** The operations of the API, by path and method. */
type Operations = Readonly<Record<string, Readonly<Record<string, Operation>>>>;

/** The OpenAPI document of the routes that this instance serves. */
export function describeApi(elysia: Elysia, version: string): object {
  const components = new Components();
  const paths: Record<string, Record<string, object>> = {};
  for (const [pattern, operations] of Object.entries(operationsOf(elysia))) {
    for (const [method, operation] of Object.entries(operations)) {
      // OpenAPI has no wildcard: the parameter stands for the rest of the path.
      const path = pattern.replace(/\*$/, `{${operation.parameters[0]?.name}}`);
      paths[path] = { ...paths[path], [method]: components.extractFrom(withGroupAndExample(method, path, operation)) };
    }
  }
  return {
    openapi: "3.0.3",
    info: {
      title: "Konsul",
      version,
      description:
        "Reads of keys are linearizable by default. Other reads are local, and may be stale unless they have ?consistent.",
    },
    tags: Object.keys(GROUPS)
      .filter((name) => Object.keys(paths).some((path) => groupOf(path) === name))
      .map((name) => ({ name })),
    paths,
    components: { schemas: components.schemas, securitySchemes: { token: { type: "http", scheme: "bearer" } } },
    // No token is needed if ACLs are disabled.
    security: [{ token: [] }, {}],
  };
}

function operationsOf(elysia: Elysia): Operations {
  // Without `params`, the plugin would replace the declared parameters with the bare names from the path. It stores that
  // schema in the live route's hooks, from which Elysia validates nothing. It ignores the others, which its types require.
  const nothing = t.Unknown();
  const stated = { params: t.Object({}), query: nothing, headers: nothing, body: nothing, response: {} };
  const references = Object.fromEntries(
    elysia.routes.map(({ path }) => [path, { get: stated, put: stated, post: stated, delete: stated }]),
  );
  const paths: unknown = toOpenAPISchema(elysia, {}, references, undefined, "3.0.3").paths;
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the plugin returns each route's `detail`
  return paths as Operations;
}

function withGroupAndExample(method: string, path: string, { summary, ...operation }: Operation): object {
  const example = REQUEST_EXAMPLES[`${method.toUpperCase()} ${path}`];
  const parameters = operation.parameters.map((one) => withExample(one, example?.parameters?.[one.name]));
  const tagged = { summary, tags: [groupOf(path)], ...operation, parameters };
  if (operation.requestBody === undefined) return tagged;
  const { required, content } = operation.requestBody;
  const types = Object.entries(content).map(
    ([type, media], at) => [type, at === 0 ? withExample(media, example?.body) : media] as const,
  );
  return { ...tagged, requestBody: { required, content: Object.fromEntries(types) } };
}

function withExample(described: object, example: unknown): object {
  return example === undefined ? described : { ...described, example };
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

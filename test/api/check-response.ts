// Validates the native API's responses against the schemas of its OpenAPI document. It is stricter than the document,
// which leaves objects open for later releases: here an undeclared field fails.
import type { Schema } from "../../src/app/index.ts";
import { declaredRoutes, type DeclaredRoute } from "../../src/api/native/testing/declared-routes.ts";

export interface ReceivedResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

/** Paths without a parameter first, as the router prefers them. */
const ROUTES = declaredRoutes().toSorted((a, b) => Number(a.path.includes("{")) - Number(b.path.includes("{")));
const PATTERNS = new Map(ROUTES.map((route) => [route, patternOf(route.path)]));

/** The names, as `formsOf` gives them, of the successful responses that were validated in this process. */
export const validated = new Set<string>();

/** Requests that belong to no documented native operation pass. @throws Error that names the field */
export function checkResponse(request: string, { status, headers, text }: ReceivedResponse): void {
  const route = routeOf(request);
  if (route === undefined) return;
  const type = headers.get("content-type")?.split(";")[0] ?? "";
  const schema = route.responses[status]?.content[type]?.schema;

  const fail = (problem: string): never => {
    const advice = "Declare it in the route's `responses` or in src/api/native/schemas, then run bun scripts/docs.ts";
    throw new Error(`${request} does not match the OpenAPI document: ${problem}. ${advice}\n${text.slice(0, 2000)}`);
  };
  if (schema === undefined) return fail(`status ${status} with type "${type}" is not declared`);
  const bodies =
    type === "application/json" ? [JSON.parse(text)] : type === "text/event-stream" ? eventsIn(text) : [text];
  for (const body of bodies) {
    const problems = problemsOf(schema, body, "body");
    if (problems.length > 0) fail(problems.slice(0, 5).join("; "));
    const form = schema.anyOf?.find((variant) => problemsOf(variant, body, "").length === 0) ?? schema;
    if (status === 200) validated.add(nameOf(route, type, form));
  }
}

/** A name for each form that a successful response of this route can have. */
export function formsOf(route: DeclaredRoute): readonly string[] {
  return Object.entries(route.responses[200]?.content ?? {}).flatMap(([type, { schema }]) =>
    (schema.anyOf ?? [schema]).map((form) => nameOf(route, type, form)),
  );
}

function nameOf({ method, path }: DeclaredRoute, type: string, { title }: Schema): string {
  return `${method} ${path}: ${title ?? type}`;
}

function routeOf(request: string): DeclaredRoute | undefined {
  const [method, path = ""] = request.split(/[ ?]/);
  const own = ROUTES.filter((route) => route.method === method);
  return own.find((route) => route.path === path) ?? own.find((route) => PATTERNS.get(route)?.test(path));
}

/** A key may contain slashes. Other paths mean the same with and without a slash at the end. */
function patternOf(path: string): RegExp {
  if (path.startsWith("/kv")) return new RegExp(`^${path.replace("{key}", ".+")}$`);
  return new RegExp(`^${path.includes("{") ? path.replace(/\{\w+\}/, "[^/]+") : path.replace(/\/?$/, "/?")}$`);
}

/** Blocks without an event are comments. */
function eventsIn(text: string): readonly object[] {
  return text.split("\n\n").flatMap((block) => {
    const lines = Object.fromEntries([...block.matchAll(/^(event|id|data): (.*)$/gm)].map((line) => line.slice(1)));
    return lines.event === undefined ? [] : [{ ...lines, data: JSON.parse(lines.data) }];
  });
}

function problemsOf(schema: Schema, value: unknown, at: string): readonly string[] {
  const { type, anyOf, format, items, properties, required = [], additionalProperties } = schema;
  if (anyOf !== undefined) {
    // The variant that was meant has the fewest problems.
    return anyOf.map((variant) => problemsOf(variant, value, at)).toSorted((a, b) => a.length - b.length)[0];
  }
  if (type === undefined || (value === null && schema.nullable === true)) return [];
  if ((type === "number" ? typeof value : typeOf(value)) !== type)
    return [`${at} is ${JSON.stringify(value)?.slice(0, 80)}, not of type ${type}`];
  if (typeof value === "string") {
    if (schema.enum?.includes(value) === false) return [`${at} is "${value}", not one of ${schema.enum.join(", ")}`];
    return format === "date-time" && !/^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(value)
      ? [`${at} is "${value}", not a time`]
      : [];
  }
  if (typeof value !== "object" || value === null) return [];
  const missing = required.filter((name) => !Object.hasOwn(value, name)).map((name) => `${at}.${name} is missing`);
  const wrong = Object.entries(value).flatMap(([name, field]) => {
    const declared = items ?? additionalProperties ?? properties?.[name];
    return declared === undefined ? [`${at}.${name} is not declared`] : problemsOf(declared, field, `${at}.${name}`);
  });
  return [...missing, ...wrong];
}

function typeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : Number.isInteger(value) ? "integer" : typeof value;
}

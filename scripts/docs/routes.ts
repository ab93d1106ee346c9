import { BODY_FAILURES, COMMON_FAILURES, TOKEN_FAILURES } from "../../src/api/native/describe-route.ts";
import { READ } from "../../src/api/native/parameters.ts";
import { WRITE_FAILURES, type Call } from "../../src/api/native/route.ts";
import { ERROR } from "../../src/api/native/schemas/errors.ts";
import type { Schema } from "../../src/api/native/schemas/schema.ts";
import { declaredRoutes, type DeclaredResponse, type DeclaredRoute } from "../../src/api/native/testing/declared-routes.ts";
import { blocks, code, plain, sentence, table } from "./markdown.ts";

/** Request bodies also have lists of alternatives. */
interface AnySchema extends Schema {
  readonly oneOf?: readonly AnySchema[];
}

type Field = { readonly name: string; readonly schema: Schema; readonly isRequired: boolean };

/** The page lists these once. */
const COMMON = new Set<string>([COMMON_FAILURES, TOKEN_FAILURES, BODY_FAILURES, WRITE_FAILURES].flatMap((all) => Object.values(all)));

/** All documented routes of the native API. */
export function routesReference(): string {
  const sections = declaredRoutes().map((route) => {
    if (route.method !== "POST" && route.path === "/kv/txn") return undefined;
    if (route.path !== "/kv") return sectionOf(route);
    const same = code(`${route.method} /kv/{key}`);
    return blocks(`### ${route.method} /kv`, `As ${same}, with the key in the parameter \`key\`.`);
  });
  return blocks(...sections);
}

function sectionOf(route: DeclaredRoute): string {
  const { method, path, summary, name, responses, idempotencyKey, body } = route;
  const query = route.query === "any" ? [] : (route.query ?? []);
  const common = query.filter((one) => READ.includes(one)).map((one) => code(one.name));
  const inPath = /\{(\w+)\}/.exec(path)?.[1];
  
  const rows = [
    ...(inPath === undefined || name === undefined ? [] : [[code(inPath), "path", "string", plain(name)]]),
    ...query
      .filter((one) => !READ.includes(one))
      .map((one) => rowOf("query", { name: one.name, schema: { ...one.schema, description: one.description }, isRequired: one.required === true })),
    ...fieldsOf(body?.content["application/json"]?.schema ?? {}, "").map((field) => rowOf("body", field)),
  ];
  const facts = [
    `${sentence(summary)} Permission: ${permissionOf(route)}.`,
    ...(common.length === 0 ? [] : [`[Read parameters](#read-parameters): ${common.join(", ")}.`]),
    ...(idempotencyKey === "accepted" ? ["Accepts `Idempotency-Key`."] : []),
  ];
  return blocks(
    `### ${method} ${path}`,
    facts.join(" "),
    rows.length === 0 ? undefined : table(["Name", "In", "Type", "Description"], rows),
    Object.entries(responses)
      .filter(([, { description }]) => !COMMON.has(description))
      .flatMap(([status, response]) => bodiesOf(response).map((line) => `- **${status}** ${line}.`))
      .join("\n"),
  );
}

function rowOf(place: string, { name, schema, isRequired }: Field): readonly string[] {
return [code(name), place, `${typeOf(schema)}${isRequired ? ", required" : ""}`, descriptionOf(schema)];
}

/** A line for each form that the body can have. */
function bodiesOf({ description, content }: DeclaredResponse): readonly string[] {
  return Object.entries(content).flatMap(([type, { schema }]) => {
    if (schema === ERROR) return [plain(description)];
    if (type !== "application/json") {
      const what = schema.title === undefined ? code(type) : `${code(type)} of ${typeOf(schema)}`;
      return [`${what}: ${plain(schema.description ?? description)}`];
    }
    if (schema.anyOf?.includes(ERROR) === true) return [`${typeOf(schema)}: ${plain(description)}`];
    return (schema.anyOf ?? [schema]).map((variant) => `${typeOf(variant)}: ${descriptionOf(variant)}`);
  });
}

/** The fields of an object, followed by those of the unnamed objects in it. */
function fieldsOf(schema: AnySchema, path: string): readonly Field[] {
  const { title, items, additionalProperties: values, properties, required = [], oneOf = [] } = schema;
  if (title !== undefined) return [];
  if (items !== undefined) return fieldsOf(items, `${path}[]`);
  if (typeof values === "object") return fieldsOf(values, `${path}.NAME`);
  if (properties === undefined) return merge(oneOf.map((variant) => fieldsOf(variant, path)));
  return Object.entries(properties).flatMap(([own, field]) => {
    const name = path === "" ? own : `${path}.${own}`;
    return [{ name, schema: field, isRequired: required.includes(own) }, ...fieldsOf(field, name)];
  });
}

/** Each field of the alternatives once, with the values of all. */
function merge(variants: readonly (readonly Field[])[]): readonly Field[] {
  return [...Map.groupBy(variants.flat(), ({ name }) => name)].map(([name, all]) => {
    const values = all.flatMap(({ schema }) => schema.enum ?? []);
    const schema = { ...all[0]?.schema, ...(values.length === 0 ? {} : { enum: values }) };
    return { name, schema, isRequired: all.length === variants.length && all.every(({ isRequired }) => isRequired) };
  });
}

function descriptionOf({ title, description, enum: values }: Schema): string {
  const choices = title === undefined ? values?.filter((value) => value !== null).map(code).join(", ") : undefined;
  if (description === undefined) return choices ?? "";
  return choices === undefined ? plain(description) : `${plain(description)} (${choices})`;
}

function typeOf({ title, type, format, anyOf, items, additionalProperties: values, oneOf, nullable }: AnySchema): string {
  if (title !== undefined) return code(title);
  const name =
    anyOf?.map(typeOf).join(" or ") ??
    (items === undefined ? undefined : `array of ${typeOf(items)}`) ??
    (typeof values === "object" ? `map of ${typeOf(values)}` : undefined) ??
    (format === "date-time" ? "time" : (type ?? (oneOf === undefined ? "any" : "object")));
  return nullable === true ? `${name} or null` : name;
}

/** What the route requires of a request without parameters. */
function permissionOf({ needs, method }: DeclaredRoute): string {
  if (needs === "open") return "none";
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- permissions depend on these fields alone
  const call = { method, rawName: "name", url: new URL("http://localhost/") } as unknown as Call;
  const all = typeof needs === "function" ? needs(call) : [needs.checkedByHandler];
  return all.map(({ resource, capability }) => code(`${resource}:${capability}`)).join(", ") || "any valid token";
}

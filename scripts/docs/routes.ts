import { addRoutes } from "../../src/api/native/all-routes.ts";
import { READ } from "../../src/api/native/parameters.ts";
import { WRITE_FAILURES, type Call, type Handle, type RouteOptions } from "../../src/api/native/route.ts";
import { Router } from "../../src/api/native/router.ts";
import { blocks, code, plain, sentence, table } from "./markdown.ts";

interface Route extends RouteOptions {
  readonly method: string;
  readonly path: string;
}

/** The part of JSON Schema that request bodies use. */
interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly enum?: readonly string[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
}

/** Collects the declarations of the routes instead of serving them. */
class Collector extends Router {
  readonly routes: Route[] = [];
  override get = this.#collect("GET");
  override put = this.#collect("PUT");
  override post = this.#collect("POST");
  override delete = this.#collect("DELETE");

  #collect(method: string): (path: string, handle: Handle, terms: RouteOptions) => this {
    return (path, _, terms) => {
      this.routes.push({ ...terms, method, path: path.replace(/:(\w+)/, "{$1}") });
      return this;
    };
  }
}

/** All documented routes of the native API. */
export function routesReference(): string {
  const collector = new Collector({ add: () => {}, described: [] });
  addRoutes(collector, { isMetricsPublic: false });
  const routes = collector.routes.filter(({ isHidden }) => isHidden !== true);
  const sections = routes.map((route) => {
    if (route.method !== "POST" && route.path === "/kv/txn") return undefined;
    if (route.path !== "/kv") return sectionOf(route);
    const same = code(`${route.method} /kv/{key}`);
    return blocks(`### ${route.method} /kv`, `As ${same}, with the key in the parameter \`key\`.`);
  });
  return blocks(...sections);
}

function sectionOf(route: Route): string {
  const { method, path, summary, name, answers = {}, idempotencyKey, body } = route;
  const query = route.query === "any" ? [] : (route.query ?? []);
  const common = query.filter((one) => READ.includes(one)).map((one) => code(one.name));
  const statuses = Object.entries(answers).filter(([status, text]) => !isWriteFailure(status, text));
  const schema: Schema | undefined = body?.content["application/json"]?.schema;
  const inPath = /\{(\w+)\}/.exec(path)?.[1];
  const rows = [
    ...(inPath === undefined || name === undefined ? [] : [[code(inPath), "path", "string", plain(name)]]),
    ...query
      .filter((one) => !READ.includes(one))
      .map((one) => [code(one.name), "query", typeOf(one.schema, one.required), plain(one.description)]),
    ...(schema === undefined ? [] : fieldsOf(schema, "")),
  ];
  const facts = [
    `${sentence(summary)} Permission: ${permissionOf(route)}.`,
    ...(common.length === 0 ? [] : [`[Read parameters](#read-parameters): ${common.join(", ")}.`]),
    ...(idempotencyKey === "taken" ? ["Accepts `Idempotency-Key`."] : []),
  ];
  return blocks(
    `### ${method} ${path}`,
    facts.join(" "),
    rows.length === 0 ? undefined : table(["Name", "In", "Type", "Description"], rows),
    statuses.length === 0 ? undefined : statuses.map(([status, text]) => `**${status}** ${plain(text)}.`).join(" "),
  );
}

function isWriteFailure(status: string, text: string): boolean {
  return Object.entries(WRITE_FAILURES).some((failure) => failure[0] === status && failure[1] === text);
}

function fieldsOf({ properties = {}, required = [] }: Schema, parent: string): readonly (readonly string[])[] {
  return Object.entries(properties).flatMap(([name, field]) => {
    const choices = field.enum === undefined ? [] : [field.enum.map(code).join(", ")];
    const description = [...(field.description === undefined ? [] : [plain(field.description)]), ...choices];
    const row = [code(parent + name), "body", typeOf(field, required.includes(name)), description.join(": ")];
    return [row, ...fieldsOf(field.items ?? {}, `${parent}${name}[].`)];
  });
}

function typeOf({ type = "" }: Schema, isRequired: boolean | undefined): string {
  return isRequired === true ? `${type}, required` : type;
}

/** Asks the route what a request without parameters needs. */
function permissionOf({ needs, method }: Route): string {
  if (needs === "open") return "none";
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- permissions depend on these fields alone
  const call = { method, rawName: "name", url: new URL("http://localhost/") } as unknown as Call;
  const all = typeof needs === "function" ? needs(call) : [needs.askedByHandler];
  return all.map(({ resource, capability }) => code(`${resource}:${capability}`)).join(", ") || "any valid token";
}

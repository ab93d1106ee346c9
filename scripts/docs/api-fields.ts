import { ERROR_CODE } from "../../src/api/native/schemas/errors.ts";
import type { Schema } from "../../src/app/index.ts";
import { declaredRoutes } from "../../src/api/native/testing/declared-routes.ts";

/** What the published client accepts. Programs' mocks may rely on each of these. A new route needs no entry. */
const RELEASED: Readonly<Record<string, string>> = {
  kv: "key entries keys modify_index deleted results rows",
  changes: "changes differences counts outages",
  register: "id",
  deregister: "name",
  heartbeat: "id",
  services: "services instances name",
  find: "instances",
  health: "checks instances id",
  sessions: "sessions id",
  cluster: "id node_id voters peers servers verdict backups times members cluster_version min_quorum modify_index",
  leave: "node_id",
  machines: "machines name",
  snapshot: "modify_index index",
  backup: "shipped_at modify_index",
  acl: `accessor_id tokens policies name enabled keys roles templated_policies auth_methods binding_rules
    id allowed auth_url device_code`,
  security: "findings",
  debug: "runtime",
};

/** The notices of gateways have such fields, too. */
const COMMON = new Set(["message", "status", "state", "error", "code", "reason", "url", "version"]);

/** The lists by which the client recognises a response. */
export function apiFields(): string {
  const rows = [...identifyingFields()].map(([segment, fields]) => `  "${segment}": ${list(fields)},\n`);
  return `// Generated from src/api/native/schemas by \`bun scripts/docs.ts\`: do not edit.

export const ERROR_CODES: readonly string[] = ${list(ERROR_CODE.enum)};

/** By the first segment of a path: fields of which each successful response has at least one. */
export const IDENTIFYING_FIELDS: Readonly<Record<string, readonly string[]>> = {
${rows.join("")}};
`;
}

/**
 * By the first segment of a path: fields of which each successful response has at least one. A response that has none
 * of the released ones adds its first required field that is not common.
 */
export function identifyingFields(released = RELEASED): ReadonlyMap<string, readonly string[]> {
  const bySegment = new Map(Object.entries(released).map(([segment, names]) => [segment, names.split(/\s+/)]));
  for (const { path, responses } of declaredRoutes()) {
    const segment = path.split("/")[1] ?? "";
    for (const { required = [] } of formsOf(responses[200]?.content["application/json"]?.schema ?? {})) {
      const known = bySegment.get(segment) ?? [];
      const field = required.find((name) => !COMMON.has(name));
      if (field !== undefined && !required.some((name) => known.includes(name))) bySegment.set(segment, [...known, field]);
    }
  }
  return bySegment;
}

function list(names: readonly unknown[] = []): string {
  return JSON.stringify(names).replaceAll(",", ", ");
}

function formsOf(schema: Schema): readonly Schema[] {
  return schema.anyOf?.flatMap(formsOf) ?? [schema];
}

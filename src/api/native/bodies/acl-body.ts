import { CHOSEN_SECRET, isChosenSecretValid, problemOfPattern, toNativeRules } from "../../../acl/index.ts";
import { badRequest, unknownField, type ObjectSchema, type ApiRequest } from "../../../app/index.ts";
import { fromUtf8, isObject, isPlaceholder, repetitionIn } from "../../../base/index.ts";
import {
  ACL_CAPABILITIES,
  ACL_LIMITS,
  type AclCapability,
  type AclResource,
  type AclRule,
} from "../../../fsm/index.ts";
import { readBytes } from "../../http/index.ts";
import { fieldsOf } from "./body.ts";
import { BOOTSTRAP_BODY, POLICY_BODY, RULE_BODY } from "./request-schemas.ts";

const BODY_BYTES_MAX = 512 * 1024;
const NAME = /^[\w.-]+$/;

export interface PolicyBody {
  readonly description: string;
  /** Undefined only beside `consul`. */
  readonly rules: readonly AclRule[] | undefined;
  /** The rules in Consul's format, and what the native API shows of them. */
  readonly consul: { readonly text: string; readonly rules: readonly AclRule[] } | undefined;
  readonly datacenters: readonly string[] | undefined;
}

/** Reads a body, and rejects duplicate fields. @throws ApiError that names the field */
export async function readStrictly(
  request: ApiRequest,
  schema: ObjectSchema,
  bytesMax = BODY_BYTES_MAX,
): Promise<Readonly<Record<string, unknown>>> {
  const bytes = await readBytes(request, bytesMax);
  const fields = fieldsOf(bytes, schema);
  const problem = repetitionIn(fromUtf8(bytes));
  if (problem !== undefined) throw badRequest("body", `must name each field once: ${problem}`);
  return fields;
}

/** @throws ApiError that names the field */
export async function readPolicy(request: ApiRequest): Promise<PolicyBody> {
  const body = await readStrictly(request, POLICY_BODY);
  const { rules: given, consul_rules: text, datacenters } = body;
  checkEchoedFields(body, ["name"]);
  if (text !== undefined && typeof text !== "string") throw badRequest("consul_rules", "must be text");
  if (datacenters !== undefined && !isNames(datacenters)) throw badRequest("datacenters", "must be a list of names");
  const consul = text === undefined ? undefined : { text, rules: translated(text) };
  const rules = given === undefined && consul !== undefined ? undefined : rulesOf(given);
  return { description: descriptionOf(body), rules, consul, datacenters };
}

function isNames(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((name) => typeof name === "string" && name !== "");
}

function rulesOf(rules: unknown): readonly AclRule[] {
  if (Array.isArray(rules) && rules.length <= ACL_LIMITS.rulesMax) return rules.map(ruleOf);
  throw badRequest("rules", `must be a list of at most ${ACL_LIMITS.rulesMax} rules`);
}

function translated(consulRules: string): readonly AclRule[] {
  try {
    return toNativeRules(consulRules);
  } catch (cause) {
    if (cause instanceof SyntaxError) throw badRequest("consul_rules", `are invalid: ${cause.message}`);
    throw cause;
  }
}

/** The fields that a response has, and that have no effect when it is sent back. @throws ApiError */
export function checkEchoedFields(body: Readonly<Record<string, unknown>>, texts: readonly string[]): void {
  for (const field of texts) if (typeof (body[field] ?? "") !== "string") throw badRequest(field, "must be text");
  for (const field of ["create_index", "modify_index"])
    if (!Number.isSafeInteger(body[field] ?? 0)) throw badRequest(field, "must be an integer");
}

/**
 * The secret that a client chose for the bootstrap token, so that a lost response does not lose it. Undefined: the
 * server generates one.
 * @throws ApiError that names the field
 */
export async function readBootstrapSecret(request: ApiRequest): Promise<string | undefined> {
  // The body is optional, and may come without a `Content-Length`. It needs no token, so its limit is low.
  const bytes = await readBytes(request, 4096);
  if (bytes.length === 0) return undefined;
  const { secret } = fieldsOf(bytes, BOOTSTRAP_BODY);
  if (secret === undefined) return undefined;
  if (typeof secret === "string" && isPlaceholder(secret))
    throw badRequest("secret", "is a variable that was not expanded");
  if (typeof secret === "string" && isChosenSecretValid(secret)) return secret;
  throw badRequest("secret", `must be ${CHOSEN_SECRET}`);
}

/** Validates a policy name or a token's accessor ID. @throws ApiError */
export function checkAclName(field: string, name: unknown): string {
  if (typeof name === "string" && NAME.test(name) && name.length <= ACL_LIMITS.nameBytesMax) return name;
  throw badRequest(field, `must be 1 to ${ACL_LIMITS.nameBytesMax} letters, digits, dots and dashes`);
}

export function descriptionOf({ description = "" }: Readonly<Record<string, unknown>>): string {
  const isText = typeof description === "string" && description.isWellFormed();
  if (isText && Buffer.byteLength(description) <= ACL_LIMITS.descriptionBytesMax) return description;
  throw badRequest("description", `must be text of at most ${ACL_LIMITS.descriptionBytesMax} bytes`);
}

function ruleOf(rule: unknown, at: number): AclRule {
  const where = `rules[${at}]`;
  if (!isObject(rule)) {
    throw badRequest(where, 'must be an object such as {"resource": "kv", "prefix": "web/", "capabilities": ["read"]}');
  }
  const { resource, capabilities } = rule;
  const unknown = unknownField(rule, RULE_BODY);
  if (unknown !== undefined) {
    throw badRequest(where, `takes resource, prefix or exact or glob, and capabilities: ${unknown} is none of these`);
  }
  if (!isResource(resource)) {
    throw badRequest(
      where,
      `must have a resource, which is one of ${Object.keys(ACL_CAPABILITIES).join(", ")}${quoted(resource)}`,
    );
  }
  const matches = (["prefix", "exact", "glob"] as const).filter((kind) => rule[kind] !== undefined);
  if (matches.length > 1) throw badRequest(where, "must have only one of prefix, exact and glob");
  const kind = matches[0] ?? "prefix";
  const pattern = rule[kind] ?? "";
  const isText = typeof pattern === "string" && pattern.isWellFormed();
  if (!isText || Buffer.byteLength(pattern) > ACL_LIMITS.patternBytesMax) {
    throw badRequest(where, `must have text of at most ${ACL_LIMITS.patternBytesMax} bytes as ${kind}`);
  }
  const problem = problemOfPattern({ resource, match: { kind, pattern } });
  if (problem !== undefined) throw badRequest(where, problem);
  return { resource, match: { kind, pattern }, capabilities: capabilitiesOf(where, resource, capabilities) };
}

function isResource(value: unknown): value is AclResource {
  return typeof value === "string" && Object.hasOwn(ACL_CAPABILITIES, value);
}

function capabilitiesOf(where: string, resource: AclResource, value: unknown): readonly AclCapability[] {
  const known: readonly AclCapability[] = ACL_CAPABILITIES[resource];
  const given: readonly unknown[] = Array.isArray(value) ? value : [];
  const found = known.filter((one) => given.includes(one));
  if (found.length > 0 && given.every((one) => known.some((name) => name === one))) return found;
  throw badRequest(where, `must have capabilities for ${resource} out of ${known.join(", ")}${quoted(value)}`);
}

function quoted(value: unknown): string {
  return value === undefined ? "" : `: it has ${JSON.stringify(value).slice(0, 100)}`;
}

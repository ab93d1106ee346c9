import { CHOSEN_SECRET, isChosenSecretValid, problemOfPattern, toNativeRules } from "../../../acl/index.ts";
import { badRequest, type ValueOf, type ObjectSchema, type ApiRequest } from "../../../app/index.ts";
import { fromUtf8, isPlaceholder, repetitionIn } from "../../../base/index.ts";
import { ACL_CAPABILITIES, ACL_LIMITS, type AclCapability, type AclRule } from "../../../fsm/index.ts";
import { readBytes } from "../../http/index.ts";
import { fieldsOf } from "./body.ts";
import { BOOTSTRAP_BODY, POLICY_BODY, type RULE_BODY } from "./request-schemas.ts";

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
export async function readStrictly<Value>(
  request: ApiRequest,
  schema: ObjectSchema<Value>,
  bytesMax = BODY_BYTES_MAX,
): Promise<Value> {
  const bytes = await readBytes(request, bytesMax);
  const fields = fieldsOf(bytes, schema);
  const problem = repetitionIn(fromUtf8(bytes));
  if (problem !== undefined) throw badRequest("body", `must name each field once: ${problem}`);
  return fields;
}

/** @throws ApiError that names the field */
export async function readPolicy(request: ApiRequest): Promise<PolicyBody> {
  const { description = "", rules, consul_rules: text, datacenters } = await readStrictly(request, POLICY_BODY);
  if (rules === undefined && text === undefined) throw badRequest("rules", "must be given, or consul_rules");
  const consul = text === undefined ? undefined : { text, rules: translated(text) };
  return { description, rules: rules?.map(ruleOf), consul, datacenters };
}

function translated(consulRules: string): readonly AclRule[] {
  try {
    return toNativeRules(consulRules);
  } catch (cause) {
    if (cause instanceof SyntaxError) throw badRequest("consul_rules", `are invalid: ${cause.message}`);
    throw cause;
  }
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
  if (isPlaceholder(secret)) throw badRequest("secret", "is a variable that was not expanded");
  if (isChosenSecretValid(secret)) return secret;
  throw badRequest("secret", `must be ${CHOSEN_SECRET}`);
}

/** Validates a policy name or a token's accessor ID. @throws ApiError */
export function checkAclName(field: string, name: unknown): string {
  if (typeof name === "string" && NAME.test(name) && name.length <= ACL_LIMITS.nameBytesMax) return name;
  throw badRequest(field, `must be 1 to ${ACL_LIMITS.nameBytesMax} letters, digits, dots and dashes`);
}

function ruleOf(rule: ValueOf<typeof RULE_BODY>, at: number): AclRule {
  const where = `rules[${at}]`;
  const { resource, capabilities: given } = rule;
  const matches = (["prefix", "exact", "glob"] as const).filter((kind) => rule[kind] !== undefined);
  if (matches.length > 1) throw badRequest(where, "must have only one of prefix, exact and glob");
  const kind = matches[0] ?? "prefix";
  const match = { kind, pattern: rule[kind] ?? "" };
  const problem = problemOfPattern({ resource, match });
  if (problem !== undefined) throw badRequest(where, problem);
  const known: readonly AclCapability[] = ACL_CAPABILITIES[resource];
  if (given.length === 0 || !given.every((one) => known.includes(one)))
    throw badRequest(
      where,
      `must have capabilities for ${resource} out of ${known.join(", ")}: it has ${JSON.stringify(given).slice(0, 100)}`,
    );
  return { resource, match, capabilities: known.filter((one) => given.includes(one)) };
}

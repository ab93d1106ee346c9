// The bodies of auth methods, binding rules and logins. Only their shape is checked here: `app/login` validates them.
import {
  badRequest,
  durationOf,
  LOGIN_BODY_BYTES_MAX,
  type ApiRequest,
  type AuthMethodInput,
  type BindingRuleInput,
} from "../../../app/index.ts";
import { isObject } from "../../../base/index.ts";
import { checkEchoedFields, readStrictly } from "./acl-body.ts";
import { BINDING_BODY, DRY_RUN_BODY, LOGIN_BODY, METHOD_BODY } from "./login-schemas.ts";

type Fields = Readonly<Record<string, unknown>>;

/** @throws ApiError that names the field */
export async function readMethod(request: ApiRequest): Promise<Omit<AuthMethodInput, "name">> {
  const body = await readStrictly(request, METHOD_BODY);
  checkEchoedFields(body, ["name"]);
  const locality = textIn(body, "token_locality", "local");
  if (locality !== "local" && locality !== "global") throw badRequest("token_locality", "must be local or global");
  return {
    type: textIn(body, "type"),
    displayName: textIn(body, "display_name", ""),
    description: textIn(body, "description", ""),
    maxTokenTtlMs: durationOf("max_token_ttl", body["max_token_ttl"] ?? undefined),
    isGlobal: locality === "global",
    config: body["config"],
    casing: "native",
  };
}

/** @throws ApiError that names the field */
export async function readBindingRule(request: ApiRequest): Promise<BindingRuleInput> {
  const body = await readStrictly(request, BINDING_BODY);
  checkEchoedFields(body, ["id", "warning"]);
  // Taken as a missing selector, it would match every login.
  if (body["selector"] === null) throw badRequest("selector", "must be text");
  return {
    method: textIn(body, "auth_method"),
    description: textIn(body, "description", ""),
    selector: textIn(body, "selector", ""),
    bindType: textIn(body, "bind_type"),
    bindName: textIn(body, "bind_name"),
    bindVariable: textIn(body, "bind_variable", ""),
    casing: "native",
  };
}

/** @throws ApiError that names the field */
export async function readLogin(
  request: ApiRequest,
): Promise<{ readonly method: string; readonly bearerToken: string; readonly meta: Readonly<Record<string, string>> }> {
  const body = await readStrictly(request, LOGIN_BODY, LOGIN_BODY_BYTES_MAX);
  return { method: textIn(body, "auth_method"), bearerToken: textIn(body, "bearer_token"), meta: metaIn(body) };
}

/** @throws ApiError that names the field */
export async function readDryRun(
  request: ApiRequest,
): Promise<{ readonly method: string } & ({ readonly bearerToken: string } | { readonly claims: Fields })> {
  const body = await readStrictly(request, DRY_RUN_BODY, LOGIN_BODY_BYTES_MAX);
  const method = textIn(body, "auth_method");
  const { claims, bearer_token: bearerToken } = body;
  if ((claims === undefined) === (bearerToken === undefined))
    throw badRequest("bearer_token", "or claims must be given, but not both");
  if (claims === undefined) return { method, bearerToken: textIn(body, "bearer_token") };
  if (!isObject(claims)) throw badRequest("claims", "must be an object");
  return { method, claims };
}

/** @throws ApiError */
export function metaIn({ meta = {} }: Fields): Readonly<Record<string, string>> {
  const pairs = isObject(meta) ? Object.entries(meta) : undefined;
  if (pairs?.every((pair): pair is [string, string] => typeof pair[1] === "string") === true)
    return Object.fromEntries(pairs);
  throw badRequest("meta", "must be an object whose values are text");
}

/** Without a `fallback`, the field is required. The message never has the value, which may be a JWT. */
export function textIn(body: Fields, field: string, fallback?: string): string {
  const value = body[field] ?? fallback;
  if (typeof value !== "string") throw badRequest(field, value === undefined ? "must be given" : "must be text");
  return value;
}

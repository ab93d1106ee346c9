// The bodies of auth methods, binding rules and logins. Only their shape is checked here: `app/login` validates them.
import {
  badRequest,
  durationOf,
  LOGIN_BODY_BYTES_MAX,
  type ApiRequest,
  type AuthMethodInput,
  type BindingRuleInput,
} from "../../../app/index.ts";
import { readStrictly } from "./acl-body.ts";
import { BINDING_BODY, DRY_RUN_BODY, LOGIN_BODY, METHOD_BODY } from "./login-schemas.ts";

type Fields = Readonly<Record<string, unknown>>;

/** @throws ApiError that names the field */
export async function readMethod(request: ApiRequest): Promise<Omit<AuthMethodInput, "name">> {
  const body = await readStrictly(request, METHOD_BODY);
  return {
    type: body.type,
    displayName: body.display_name ?? "",
    description: body.description ?? "",
    maxTokenTtlMs: durationOf("max_token_ttl", body.max_token_ttl ?? undefined),
    isGlobal: body.token_locality === "global",
    config: body.config,
    casing: "native",
  };
}

/** @throws ApiError that names the field */
export async function readBindingRule(request: ApiRequest): Promise<BindingRuleInput> {
  const body = await readStrictly(request, BINDING_BODY);
  return {
    method: body.auth_method,
    description: body.description ?? "",
    selector: body.selector ?? "",
    bindType: body.bind_type,
    bindName: body.bind_name,
    bindVariable: body.bind_variable ?? "",
    casing: "native",
  };
}

/** @throws ApiError that names the field */
export async function readLogin(
  request: ApiRequest,
): Promise<{ readonly method: string; readonly bearerToken: string; readonly meta: Readonly<Record<string, string>> }> {
  const body = await readStrictly(request, LOGIN_BODY, LOGIN_BODY_BYTES_MAX);
  return { method: body.auth_method, bearerToken: body.bearer_token, meta: body.meta ?? {} };
}

/** @throws ApiError that names the field */
export async function readDryRun(
  request: ApiRequest,
): Promise<{ readonly method: string } & ({ readonly bearerToken: string } | { readonly claims: Fields })> {
  const body = await readStrictly(request, DRY_RUN_BODY, LOGIN_BODY_BYTES_MAX);
  const { auth_method: method, claims, bearer_token: bearerToken } = body;
  if (claims === undefined && bearerToken !== undefined) return { method, bearerToken };
  if (claims !== undefined && bearerToken === undefined) return { method, claims };
  throw badRequest("bearer_token", "or claims must be given, but not both");
}

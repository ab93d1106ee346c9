import { flag, list, nullable, object, or, record, text } from "./decode.ts";
import { GRANTS } from "./grants.ts";
import { requestJson, send } from "./request.ts";

/** The server waits for the provider when it writes a method or verifies a JWT. */
export const PROVIDER_TIMEOUT_MS = 45_000;

const METHOD = object({
  name: text,
  type: text,
  display_name: text,
  description: text,
  max_token_ttl: nullable(text),
  token_locality: text,
  /** With a placeholder for each secret. */
  config: record,
});
const METHODS = object({ auth_methods: list(METHOD) });
export type AuthMethod = ReturnType<typeof METHOD>;

export async function readAuthMethods(signal: AbortSignal): Promise<readonly AuthMethod[]> {
  return (await requestJson("/acl/auth-methods", METHODS, { signal })).auth_methods;
}

/** Creates or replaces a method. The placeholder of a secret keeps it. */
export async function writeAuthMethod({ name, ...json }: AuthMethod): Promise<void> {
  await send(`/acl/auth-methods/${encodeURIComponent(name)}`, { method: "PUT", json, timeoutMs: PROVIDER_TIMEOUT_MS });
}

export async function deleteAuthMethod(name: string): Promise<void> {
  await send(`/acl/auth-methods/${encodeURIComponent(name)}`, { method: "DELETE" });
}

const RULE = object({
  id: text,
  auth_method: text,
  description: text,
  selector: text,
  bind_type: text,
  bind_name: text,
  /** The name that a templated policy takes. */
  bind_variable: text,
  /** Why the rule may grant more than intended. */
  warning: or(nullable(text), null),
});
const RULES = object({ binding_rules: list(RULE) });
export type BindingRule = ReturnType<typeof RULE>;

export async function readBindingRules(signal: AbortSignal): Promise<readonly BindingRule[]> {
  return (await requestJson("/acl/binding-rules", RULES, { signal })).binding_rules;
}

/** Replaces a rule, or with an empty ID creates one. */
export async function writeBindingRule({ id, ...rule }: BindingRule): Promise<void> {
  const json = { ...rule, warning: undefined };
  if (id === "") await send("/acl/binding-rules", { method: "POST", json });
  else await send(`/acl/binding-rules/${encodeURIComponent(id)}`, { method: "PUT", json });
}

export async function deleteBindingRule(id: string): Promise<void> {
  await send(`/acl/binding-rules/${encodeURIComponent(id)}`, { method: "DELETE" });
}

const DRY_RUN = object({
  claims: record,
  /** What selectors see. */
  fields: record,
  subject: or(nullable(text), null),
  rules: list(
    object({
      id: text,
      selector: text,
      bind_type: text,
      matches: flag,
      binding: nullable(text),
      problem: nullable(text),
    }),
  ),
  grants: object(GRANTS),
  allowed: flag,
  problem: nullable(text),
});
export type DryRunResult = ReturnType<typeof DRY_RUN>;

/** What a login with a JWT, or with claims that are taken as verified, would get. Creates no token. */
export async function dryRunLogin(
  method: string,
  given: { readonly bearer_token: string } | { readonly claims: unknown },
): Promise<DryRunResult> {
  const json = { auth_method: method, ...given };
  return requestJson("/acl/login/dry-run", DRY_RUN, {
    method: "POST",
    isRead: true,
    json,
    timeoutMs: PROVIDER_TIMEOUT_MS,
  });
}

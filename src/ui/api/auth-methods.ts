import type * as Api from "../../client/api-types.ts";
import { aclPath } from "./acl.ts";
import { requestJson, send, withQuery } from "./request.ts";

/** A write applies only while the object has its `modify_index`, which is 0 for a new one. */
type Written<Row> = Omit<Row, "create_index">;

/** `config` has a placeholder for each secret. */
export type AuthMethod = Omit<Written<Api.AuthMethod>, "type" | "token_locality" | "config"> & {
  readonly type: string;
  readonly token_locality: string;
  readonly config: Readonly<Record<string, unknown>>;
};
export type BindingRule = Omit<Written<Api.BindingRule>, "bind_type"> & { readonly bind_type: string };
export type DryRunResult = Api.LoginDryRun;

/** The server waits for the provider when it writes a method or verifies a JWT. */
export const PROVIDER_TIMEOUT_MS = 45_000;

export async function readAuthMethods(signal: AbortSignal): Promise<readonly AuthMethod[]> {
  return (await requestJson<Api.AuthMethodList>("/acl/auth-methods", { signal })).auth_methods;
}

/** Creates or replaces a method. The placeholder of a secret keeps it. */
export async function writeAuthMethod({ name, modify_index: cas, ...json }: AuthMethod): Promise<void> {
  await send(aclPath("auth-methods", name, cas), { method: "PUT", json, timeoutMs: PROVIDER_TIMEOUT_MS });
}

export async function readBindingRules(signal: AbortSignal): Promise<readonly BindingRule[]> {
  return (await requestJson<Api.BindingRuleList>("/acl/binding-rules", { signal })).binding_rules;
}

/** The rules of a method after all acknowledged writes. */
export async function readCurrentRules(method: string): Promise<readonly BindingRule[]> {
  const path = withQuery("/acl/binding-rules", { auth_method: method, consistent: "true" });
  return (await requestJson<Api.BindingRuleList>(path)).binding_rules;
}

/** Replaces a rule, or with an empty ID creates one. */
export async function writeBindingRule({ id, modify_index: cas, ...rule }: BindingRule): Promise<void> {
  const json = { ...rule, warning: undefined };
  if (id === "") await send("/acl/binding-rules", { method: "POST", json });
  else await send(aclPath("binding-rules", id, cas), { method: "PUT", json });
}

/** What a login with a JWT, or with claims that are taken as verified, would get. Creates no token. */
export async function dryRunLogin(
  method: string,
  given: { readonly bearer_token: string } | { readonly claims: unknown },
): Promise<DryRunResult> {
  const json = { auth_method: method, ...given };
  return requestJson<DryRunResult>("/acl/login/dry-run", {
    method: "POST",
    isRead: true,
    json,
    timeoutMs: PROVIDER_TIMEOUT_MS,
  });
}

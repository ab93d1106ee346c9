import { readPolicies, readTokens, type Policy, type Token } from "../api/acl.ts";
import { readAuthMethods, readBindingRules, type AuthMethod, type BindingRule } from "../api/auth-methods.ts";
import { readRoles, readTemplates, type Role, type Template } from "../api/roles.ts";
import { cached, useLive, type Live } from "./live.ts";

/** A longer list is reloaded once a minute: where workloads log in, it changes all the time. */
export const LIVE_TOKENS_MAX = 1000;

export function useTokens(): Live<readonly Token[]> {
  const source = { name: "tokens", kind: "acl", load: readTokens };
  const isLong = (cached(source)?.length ?? 0) > LIVE_TOKENS_MAX;
  return useLive(isLong ? { ...source, kind: "slow acl" } : source);
}

export function usePolicies(): Live<readonly Policy[]> {
  return useLive({ name: "policies", kind: "acl", load: readPolicies });
}

export function useRoles(): Live<readonly Role[]> {
  return useLive({ name: "roles", kind: "acl", load: readRoles });
}

export function useTemplates(): Live<readonly Template[]> {
  return useLive({ name: "templates", kind: "slow acl", load: readTemplates });
}

export function useAuthMethods(): Live<readonly AuthMethod[]> {
  return useLive({ name: "auth methods", kind: "acl", load: readAuthMethods });
}

export function useBindingRules(): Live<readonly BindingRule[]> {
  return useLive({ name: "binding rules", kind: "acl", load: readBindingRules });
}

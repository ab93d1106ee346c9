import { unreachable } from "../base/index.ts";
import { ACL_RESOURCES, type AclNeed, type AclQueries } from "../fsm/index.ts";
import type { ConsulPermission } from "./consul-permission.ts";
import { hasSecrets } from "./stored-secrets.ts";
import { tokenRulesOf, type HeldRules, type TokenPolicies } from "./token-rules.ts";

/**
 * Whether a token has a permission of the native API. Consul's rules decide it as they do for Consul's API: the native
 * rules cannot say that a longer name wins.
 */
export function hasPermission(
  acl: AclQueries,
  token: TokenPolicies,
  { need, isAllowedByDefault }: { readonly need: AclNeed; readonly isAllowedByDefault: boolean },
): boolean {
  const isByDefault =
    isAllowedByDefault && need.resource !== "acl" && !(need.capability === "backup" && hasSecrets(acl));
  return isAllowedBy(tokenRulesOf(acl).of(token), need, isByDefault);
}

/** The same by rules that a token has or had, for keys and services. */
export function isAllowedBy(rules: HeldRules, need: AclNeed, isByDefault: boolean): boolean {
  return rules.decide(toRight(need), need, isByDefault);
}

/** Whether a token has a rule for a resource, or for any. Without one, only the default policy can allow a request. */
export function hasRuleFor(acl: AclQueries, token: TokenPolicies, wanted?: Resource): boolean {
  const rules = tokenRulesOf(acl).of(token);
  return (wanted === undefined ? ACL_RESOURCES : [wanted]).some((resource) =>
    rules.mentions(toRight({ resource, capability: "read", scope: { exact: "" } }).resource, resource),
  );
}

/** What the present rules of a token open. */
export function tokenScopeOf(
  acl: AclQueries,
  token: TokenPolicies,
  { resource, isAllowedByDefault }: { readonly resource: "kv" | "service"; readonly isAllowedByDefault: boolean },
): TokenScope {
  const rules = tokenRulesOf(acl).of(token);
  return {
    // Not every list needs these two.
    get rules() {
      return rules.name;
    },
    get beginnings() {
      return isAllowedByDefault ? [""] : [...rules.beginningsOf(resource === "kv" ? "key" : resource, resource)];
    },
    may: (need) => isAllowedBy(rules, need, isAllowedByDefault),
  };
}

/** The same permission in the terms of Consul's rules. */
export function toRight({ resource, capability, scope }: AclNeed): ConsulPermission {
  const isPrefix = !("exact" in scope);
  const name = isPrefix ? scope.prefix : scope.exact;
  const level = capability === "read" || capability === "list" ? "read" : "write";
  switch (resource) {
    case "kv":
      return { resource: "key", level, name, isPrefix };
    case "service":
    case "health":
      return { resource: "service", level, name, isPrefix };
    case "session":
      return { resource: "session", level, name: "", isPrefix: true };
    case "cluster":
      // A backup contains the secrets of tokens.
      return { resource: capability === "backup" ? "acl" : "operator", level, name: "", isPrefix: true };
    case "acl":
      return { resource: "acl", level, name: "", isPrefix: true };
    default:
      return unreachable(resource);
  }
}

/** What the rules of a token allow. */
export interface TokenScope {
  /** The name of the rules: equal ones have the same. */
  readonly rules: string;
  /** The prefixes under which the token may read something. */
  readonly beginnings: readonly string[];
  /** Whether these rules allow it, also after the token has got others. */
  readonly may: (need: AclNeed) => boolean;
}

type Resource = AclNeed["resource"];

export type Capability = AclNeed["capability"];

export function clusterWidePermission(resource: Resource, capability: Capability): () => readonly AclNeed[] {
  return () => [{ resource, capability, scope: { exact: "" } }];
}

export const CLUSTER_ADMIN = clusterWidePermission("cluster", "admin");

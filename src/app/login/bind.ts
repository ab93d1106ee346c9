import { isAllowedBy, NO_GRANTS, rulesOfGrants, tokenRulesOf } from "../../acl/index.ts";
import {
  ACL_LIMITS,
  MANAGEMENT_POLICY,
  READ_ONLY_POLICY,
  type AclBindingRuleRow,
  type AclGrants,
  type AclNeed,
  type AclQueries,
} from "../../fsm/index.ts";
import { boundName, variablesOf } from "./bound-name.ts";
import type { Fields } from "./fields.ts";
import type { AuthMethod } from "./method.ts";
import { openRuleProblem } from "./rule-warning.ts";
import { compileSelector } from "./selector.ts";

/** `roles`: IDs. */
export type BoundGrants = AclGrants & { readonly roles: readonly string[] };

export interface RuleResult extends Pick<AclBindingRuleRow, "description" | "selector" | "bindType"> {
  readonly id: string;
  readonly isMatch: boolean;
  /** The name that it binds, or would bind. Of a templated policy: its variable, if it has one. */
  readonly binding?: string;
  /** Why it grants nothing, unless its selector is simply false. */
  readonly problem?: string;
}

export interface Bindings {
  readonly rules: readonly RuleResult[];
  readonly grants: BoundGrants;
  /** Why the login is refused; undefined: it is not. For administrators only. */
  readonly problem: string | undefined;
}

interface Cluster {
  readonly acl: AclQueries;
  readonly datacenter: string;
}

interface Outcome extends Pick<RuleResult, "isMatch" | "binding" | "problem"> {
  readonly grants?: Partial<BoundGrants>;
  /** The whole login is refused. */
  readonly isFatal?: boolean;
}

/** A backup has the secrets of tokens and auth methods, so it leads to the management of ACLs. */
const MANAGEMENT: readonly AclNeed[] = [
  { resource: "acl", capability: "admin", scope: { exact: "" } },
  { resource: "cluster", capability: "backup", scope: { exact: "" } },
];
const LINKS_MAX = Math.min(ACL_LIMITS.rolesMax, ACL_LIMITS.policiesMax);
/** With the longest names, their rules still fit into a token's detail. */
const IDENTITIES_MAX = 32;
const PROBLEMS_NAMED_MAX = 3;

/** Applies the binding rules of a method to an identity. All rules that match add up. */
export function bind(cluster: Cluster, method: AuthMethod, fields: Fields): Bindings {
  const outcomes = cluster.acl.bindingRules(method.name).map(([id, rule]) => {
    const { description, selector, bindType } = rule;
    const outcome = matchOf(method, rule, fields);
    return { id, description, selector, bindType, ...(outcome.isMatch ? grantOf(cluster, rule, fields) : outcome) };
  });
  const granted = outcomes.map(({ grants }) => ({ ...NO_GRANTS, roles: [], ...grants }));
  const all = <T>(listOf: (one: BoundGrants) => readonly T[]): readonly T[] => [
    ...new Map(granted.flatMap(listOf).map((one) => [JSON.stringify(one), one])).values(),
  ];
  const grants = {
    roles: all((one) => one.roles),
    policies: all((one) => one.policies),
    serviceIdentities: all((one) => one.serviceIdentities),
    nodeIdentities: all((one) => one.nodeIdentities),
    templatedPolicies: all((one) => one.templatedPolicies),
  };
  const rules = outcomes.map((outcome) => {
    const { grants: _, isFatal: __, ...result } = outcome;
    return result;
  });
  const problem = refusalOf(outcomes, grants);
  return { rules, problem, grants: problem === undefined ? grants : { ...NO_GRANTS, roles: [] } };
}

function matchOf(method: AuthMethod, rule: AclBindingRuleRow, fields: Fields): Outcome {
  // The method may have changed since the rule was written.
  const open = openRuleProblem(method.row, rule);
  if (open !== undefined) return { isMatch: false, problem: `its selector ${open}` };
  try {
    const selector = method.selectors.get(rule) ?? compileSelector(rule.selector, method.sources);
    method.selectors.set(rule, selector);
    const isMatch = selector(fields);
    return isMatch === undefined
      ? { isMatch: false, problem: "its selector needs a claim that is missing" }
      : { isMatch };
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    return { isMatch: false, problem: `its selector is invalid: ${cause.message}` };
  }
}

function grantOf({ acl, datacenter }: Cluster, rule: AclBindingRuleRow, fields: Fields): Outcome {
  const { bindType, bindName } = rule;
  const bound = boundName(rule, fields);
  if (!bound.ok) {
    // As in Consul, that is the same as a role or policy that does not exist.
    const isSkipped = bound.error.isMissing && (bindType === "role" || bindType === "policy");
    return { isMatch: true, problem: bound.error.message, isFatal: !isSkipped };
  }
  const name = bound.value;
  const match = { isMatch: true, binding: name === "" ? bindName : name };
  if (bindType === "service") return { ...match, grants: { serviceIdentities: [{ name, datacenters: [] }] } };
  if (bindType === "node") return { ...match, grants: { nodeIdentities: [{ name, datacenter }] } };
  if (bindType === "templated-policy")
    return { ...match, grants: { templatedPolicies: [{ template: bindName, name, datacenters: [] }] } };
  return { ...match, ...linkOf(acl, rule, name) };
}

/** Finds the role or policy. */
function linkOf(acl: AclQueries, rule: AclBindingRuleRow, name: string): Pick<Outcome, "grants" | "problem"> {
  const { bindType } = rule;
  const role = bindType === "role" ? acl.roleNamed(name) : undefined;
  const isBuiltIn = name === MANAGEMENT_POLICY || name === READ_ONLY_POLICY;
  const exists = bindType === "role" ? role !== undefined : isBuiltIn || acl.policy(name) !== undefined;
  if (!exists) return { problem: `there is no ${bindType} ${name}` };
  if (variablesOf(rule).length > 0) {
    if (role !== undefined && role.name !== name)
      return { problem: `the role ${role.name} differs in case from ${name}` };
    if (managesAcls(acl, role ?? { ...NO_GRANTS, policies: [name] }))
      return {
        problem: `the ${bindType} ${name} may change ACLs or take backups, so only a rule without variables can bind it`,
      };
  }
  return { grants: role === undefined ? { policies: [name] } : { roles: [role.id] } };
}

function managesAcls(acl: AclQueries, grants: AclGrants): boolean {
  const ofTemplates = rulesOfGrants(grants, undefined).flatMap(({ rules }) => rules);
  const manages = (policy: string): boolean =>
    MANAGEMENT.some((need) => isAllowedBy(tokenRulesOf(acl).ofPolicy(policy), need, false));
  return ofTemplates.includes('acl = "write"') || grants.policies.some(manages);
}

function refusalOf(outcomes: readonly (Outcome & { readonly id: string })[], grants: BoundGrants): string | undefined {
  const described = ({ id, problem }: (typeof outcomes)[number]): string => `binding rule ${id}: ${problem}`;
  const fatal = outcomes.find(({ isFatal }) => isFatal === true);
  if (fatal !== undefined) return `No token can be created: ${described(fatal)}`;
  const linkCount = Math.max(grants.roles.length, grants.policies.length);
  if (linkCount > LINKS_MAX) return `The binding rules grant more than ${LINKS_MAX} roles or policies`;
  const identityCount =
    grants.serviceIdentities.length + grants.nodeIdentities.length + grants.templatedPolicies.length;
  if (identityCount > IDENTITIES_MAX)
    return `The binding rules grant more than ${IDENTITIES_MAX} identities and templated policies`;
  if (linkCount + identityCount > 0) return undefined;
  if (outcomes.length === 0) return "The auth method has no binding rules";
  const matching = outcomes.filter(({ isMatch }) => isMatch);
  const troubled = matching.length > 0 ? matching : outcomes.filter(({ problem }) => problem !== undefined);
  const summary = matching.length > 0 ? "The matching binding rules grant nothing" : "No binding rule matches";
  return [summary, ...troubled.slice(0, PROBLEMS_NAMED_MAX).map(described)].join("; ");
}

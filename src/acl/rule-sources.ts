import { canonicalKey } from "../base/index.ts";
import type { AclIdentity, AclQueries, AclRule } from "../fsm/index.ts";
import { policyDetail, tokenDetail } from "./consul-details.ts";
import { grantsOfToken, rulesOfGrants, type GrantedRules } from "./grants.ts";

/** Some rules of a token, and where they come from. */
export interface RuleSource extends Omit<GrantedRules, "kind" | "rules"> {
  /** `login`: the denials of binding rules whose result was unknown. */
  readonly kind: GrantedRules["kind"] | "login";
  /** The name of the role; undefined: the token has them itself. */
  readonly role: string | undefined;
  /** Rules in Consul's language. */
  readonly texts: readonly string[];
  readonly native: readonly AclRule[];
}

/** All rules of a token. */
export function ruleSourcesOf(
  acl: AclQueries,
  { accessor, policies }: Pick<AclIdentity, "accessor" | "policies">,
): readonly RuleSource[] {
  const { roles } = acl.links(accessor);
  const own = acl.token(accessor)?.policies ?? [];
  const ofPolicy = (name: string): RuleSource => {
    const role = own.includes(name) ? undefined : roles.find((one) => one.policies.includes(name))?.name;
    const text = policyDetail(acl, name)?.rules;
    const rules =
      text === undefined
        ? { texts: [], native: acl.rulesOf([name]).map(withCanonicalKey) }
        : { texts: [text], native: [] };
    return { kind: "policy", name, role, ...rules };
  };
  return [
    ...ownSources(acl, accessor),
    ...roles.flatMap((role) => rulesOfGrants(role, role.datacenter).map((one) => sourceOf(one, role.name))),
    ...policies.map(ofPolicy),
  ];
}

/** Keys are judged in their text form, so a rule that spells one differently would never match. */
function withCanonicalKey(rule: AclRule): AclRule {
  return rule.resource === "kv"
    ? { ...rule, match: { ...rule.match, pattern: canonicalKey(rule.match.pattern) } }
    : rule;
}

/** The rules of a token's policies for other datacenters, and those of its identities wherever they count. */
export function sourcesElsewhere(
  acl: AclQueries,
  token: Pick<AclIdentity, "accessor" | "policies">,
): readonly RuleSource[] {
  const { roles } = acl.links(token.accessor);
  return [
    ...rulesOfGrants(grantsOfToken(acl, token.accessor), undefined).map((one) => sourceOf(one, undefined)),
    ...roles.flatMap((role) => rulesOfGrants(role, undefined).map((one) => sourceOf(one, role.name))),
    ...ruleSourcesOf(acl, token).flatMap((source) => {
      const text = source.kind === "policy" ? policyDetail(acl, source.name)?.rulesElsewhere : undefined;
      return text === undefined ? [] : [{ ...source, texts: [text] }];
    }),
  ];
}

/** Those among the rules that are stored with a token. No identity or template denies anything. */
export function loginDenialsIn(stored: Iterable<string>): readonly string[] {
  return [...stored].filter((text) => /^[^\n]*"deny"(?: \})?$/.test(text));
}

/** The rules that are stored with the token count. Its identities only say where each comes from. */
function ownSources(acl: AclQueries, accessor: string): readonly RuleSource[] {
  const stored = new Set(tokenDetail(acl, accessor)?.rules);
  if (stored.size === 0) return [];
  const named = rulesOfGrants(grantsOfToken(acl, accessor), undefined).filter(({ rules }) =>
    rules.every((rule) => stored.has(rule)),
  );
  const denials = loginDenialsIn(stored);
  // Of a template that has changed since.
  const others = [...stored.difference(new Set([...denials, ...named.flatMap(({ rules }) => rules)]))];
  const unnamed = others.length === 0 ? [] : [{ kind: "templated-policy", name: "", rules: others } as const];
  const ofLogin = { kind: "login", name: "", role: undefined, texts: denials, native: [] } as const;
  return [...[...named, ...unnamed].map((one) => sourceOf(one, undefined)), ...(denials.length === 0 ? [] : [ofLogin])];
}

function sourceOf({ rules, ...origin }: GrantedRules, role: string | undefined): RuleSource {
  return { ...origin, role, texts: rules, native: [] };
}

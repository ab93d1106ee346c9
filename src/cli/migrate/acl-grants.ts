import type { PlanOutcome } from "./acl-plan.ts";
import { appliesIn, rescoped, scopeOf, type Datacenter, type Scoped } from "./acl-scope.ts";
import { READ_LISTS, type AclSettings } from "./acl-settings.ts";

export interface Link {
  readonly ID: string;
  readonly Name: string;
}

/** A service identity, node identity or templated policy. */
interface Identity extends Scoped {
  readonly ServiceName?: string;
  readonly NodeName?: string;
  readonly TemplateName?: string;
  readonly TemplateVariables?: Readonly<Record<string, string>> | null;
}

/** What a token or role grants. */
export interface Grants {
  readonly Policies?: readonly Partial<Link>[] | null;
  readonly ServiceIdentities?: readonly Identity[] | null;
  readonly NodeIdentities?: readonly Identity[] | null;
  readonly TemplatedPolicies?: readonly Identity[] | null;
}

const IDENTITIES = ["ServiceIdentities", "NodeIdentities", "TemplatedPolicies"] as const;
export const GRANT_FIELDS = ["Policies", ...IDENTITIES] as const;

/** The built-in policy and template that have `read` on all keys. */
export const READS_ALL_KEYS = { policy: "builtin/global-read-only", "templated-policy": "builtin/nomad-client" };

/** Their names in Konsul, by ID. In Consul they can be renamed, and another policy can take the name. */
export const BUILT_IN: ReadonlyMap<unknown, string> = new Map([
  ["00000000-0000-0000-0000-000000000001", "global-management"],
  ["00000000-0000-0000-0000-000000000002", READS_ALL_KEYS.policy],
]);

/** The permissions of a copy. Policies may have other IDs in Konsul, so they are linked by name. */
export function grantsOf(holder: Grants, policies: PlanOutcome, datacenter: Datacenter): Grants {
  const names = (holder.Policies ?? []).map(({ ID, Name = "" }) => BUILT_IN.get(ID) ?? Name);
  const identities = IDENTITIES.map((list) => [list, holder[list]?.map((one) => rescoped(one, datacenter))] as const);
  const Policies = names.filter((name) => !policies.deleted.has(name)).map((Name) => ({ Name }));
  return { ...Object.fromEntries(identities), Policies };
}

/** The keys of its policies, other than the built-in ones. */
export function policiesOf({ Policies }: Grants): readonly string[] {
  return (Policies ?? []).filter(({ ID }) => !BUILT_IN.has(ID)).map(({ Name = "" }) => Name);
}

export function grantsDiffer(own: Grants | undefined, copy: Grants): boolean {
  const entriesOf = (grants: Grants): ReadonlySet<unknown> =>
    new Set([
      ...(grants.Policies ?? []).map(({ Name }) => Name),
      ...IDENTITIES.flatMap((list) => grants[list] ?? []).map((one) => `${nameOf(one)} ${scopeOf(one).join()}`),
    ]);
  return own === undefined || entriesOf(own).symmetricDifference(entriesOf(copy)).size > 0;
}

/** `datacenter`: its name in Consul. */
export function problemOfBuiltIns(holder: Grants, settings: AclSettings, datacenter: string): string | undefined {
  const names = [
    ...(holder.Policies ?? []).map(({ ID }) => BUILT_IN.get(ID)),
    ...(holder.TemplatedPolicies ?? []).filter((one) => appliesIn(datacenter, one)).map((one) => one.TemplateName),
  ];
  return problemOfListing(
    Object.values(READS_ALL_KEYS).find((name) => names.includes(name)),
    settings,
  );
}

/** `name`: one of `READS_ALL_KEYS` that is granted. */
export function problemOfListing(name: string | undefined, { hasListPolicy }: AclSettings): string | undefined {
  return hasListPolicy && name !== undefined ? `${READ_LISTS} (replace ${name} with a policy of your own)` : undefined;
}

/**
 * Consul merges the equal identities of a token and its roles, so one for other datacenters can cancel one for this
 * datacenter. In Konsul they add up. `holders`: the token, then its roles.
 */
export function problemOfIdentities(holders: readonly Grants[], datacenter: string): string | undefined {
  const all = holders.flatMap((one) => [...(one.ServiceIdentities ?? []), ...(one.TemplatedPolicies ?? [])]);
  for (const [name, same] of Map.groupBy(all, nameOf)) {
    const deciding = same[0]?.ServiceName === undefined ? same.slice(0, 1) : same;
    const didApply = appliesIn(datacenter, { Datacenters: deciding.flatMap(scopeOf) });
    if (!didApply && same.some((one) => appliesIn(datacenter, one)))
      return `${JSON.stringify(name)} is granted twice, and in Consul the limit to other datacenters wins`;
  }
  return undefined;
}

function nameOf({ ServiceName, NodeName, TemplateName, TemplateVariables }: Identity): string {
  if (ServiceName !== undefined) return `service ${ServiceName}`;
  if (NodeName !== undefined) return `node ${NodeName}`;
  return [TemplateName, ...Object.values(TemplateVariables ?? {})].filter(Boolean).join(" ");
}

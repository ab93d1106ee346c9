import { HclBody, parseHcl, uuidOf, type HclValue } from "../../base/index.ts";
import { differIn, pick, problemOfFields } from "./acl-fields.ts";
import { BUILT_IN, type Link } from "./acl-grants.ts";
import type { InUse } from "./acl-in-use.ts";
import { AclPlan } from "./acl-plan.ts";
import { appliesIn, rescoped, type Scoped } from "./acl-scope.ts";
import { READ_LISTS, type AclSettings } from "./acl-settings.ts";
import type { OwnRow } from "./copy-record.ts";
import type { Migration } from "./run.ts";

interface Policy extends Link, Scoped, OwnRow {
  readonly Description: string;
  readonly Rules: string;
  readonly CreateIndex: number;
}

export interface PolicyPlan {
  readonly policies: AclPlan;
  /** Both names of each built-in policy that was renamed in Consul. */
  readonly renamed: readonly string[];
}

export async function planPolicies(migration: Migration, settings: AclSettings, inUse: InUse): Promise<PolicyPlan> {
  const { from, to, datacenter } = migration;
  const policies = new AclPlan(migration, { name: "policy", noun: "polic{y|ies}", list: "acl/policies" });
  const known = await policies.own<Policy>("Name");
  const all = await policies.theirs<Policy>();
  for (const { ID } of all.filter((one) => !BUILT_IN.has(one.ID))) {
    const policy = rescoped(await from.json<Policy>(`acl/policy/${ID}`), datacenter);
    const { Name } = policy;
    const ownId = known.get(Name)?.ID;
    const own = ownId === undefined ? undefined : await to.json<Policy>(`acl/policy/${ownId}`);
    const applies = appliesIn(datacenter.own, policy);
    const isUnlike = own === undefined || appliesIn(datacenter.own, own) !== applies;
    const differs = isUnlike || differIn(own, policy, ["Rules"]);
    const taken = own && differs ? inUse(policies.identityOf(Name), own) : undefined;
    const content = pick(policy, ["Name", "Description", "Rules", "Datacenters"]);
    // `CreateIndex` marks a copy, which may choose its ID. A policy that Konsul already has keeps its own.
    const origin = own === undefined ? pick(policy, ["ID", "CreateIndex"]) : {};
    await policies.add({
      key: Name,
      name: Name,
      own: own && { ...own, id: own.ID },
      differs,
      source: policy,
      body: { ...origin, ...content },
      problem: (isSkipped) => {
        if (BUILT_IN.has(ownId)) return "Konsul has a built-in policy of that name";
        if (!isSkipped) return taken ?? (applies ? problemOf(policy, settings) : undefined);
        return isUnlike && !applies
          ? "its changed copy applies here, unlike in Consul (set its Datacenters)"
          : undefined;
      },
    });
  }
  const names = new Set([...all.map(({ Name }) => Name), ...BUILT_IN.values()]);
  policies.nameOrphans([...known.values()].flatMap(({ Name }) => (names.has(Name) ? [] : { key: Name, name: Name })));
  const pairs = all.map(({ ID, Name }) => [Name, BUILT_IN.get(ID) ?? Name]);
  return { policies, renamed: pairs.filter(([theirs, own]) => theirs !== own).flat() };
}

function problemOf(policy: Policy, { hasListPolicy }: AclSettings): string | undefined {
  // Konsul shows no rules for a policy of its native API, and derives the ID from the name.
  if (policy.Rules === "" && policy.ID === uuidOf(`policy/${policy.Name}`))
    return "Consul's API does not show native rules (use a backup)";
  const paths = pathsOf(policy.Rules);
  const block = paths.map(([name = ""]) => name).find((name) => /^(?:namespace|partition)/.test(name));
  if (block !== undefined) return `Konsul cannot keep the block ${block}`;
  if (paths.some((path) => path[2] === "sentinel")) return "Konsul cannot keep the block sentinel";
  if (hasListPolicy && paths.some((path) => path[0] === "key_prefix" && path.at(-1) === "read"))
    return `${READ_LISTS} (change the rule to list)`;
  return problemOfFields(policy, ["Rules", "Datacenters"]);
}

/** Each value of the rules, after the names that lead to it, in lower case. Konsul rejects rules that do not parse. */
function pathsOf(rules: string): readonly (readonly string[])[] {
  const below = (value: HclValue): readonly (readonly string[])[] => {
    if (Array.isArray(value)) return value.flatMap(below);
    if (!(value instanceof HclBody)) return [[typeof value === "string" ? value.toLowerCase() : ""]];
    return value.entries.flatMap((entry) => below(entry.value).map((path) => [entry.name.toLowerCase(), ...path]));
  };
  try {
    return below(parseHcl(rules));
  } catch (cause) {
    if (cause instanceof SyntaxError) return [];
    throw cause;
  }
}

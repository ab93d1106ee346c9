import { grantsDiffer, grantsOf, type Holder, type Link } from "./acl-grants.ts";
import { planLogins } from "./acl-logins.ts";
import { AclPlan, pick } from "./acl-plan.ts";
import { planTokens } from "./acl-tokens.ts";
import type { OwnRow } from "./copy-record.ts";
import type { Migration } from "./run.ts";

interface Policy extends Link, OwnRow {
  readonly Description: string;
  readonly Rules: string;
}

interface Role extends Link, Holder, OwnRow {
  readonly Description: string;
  readonly CreateIndex: number;
}

const BUILT_IN = "00000000-0000-0000-0000-";
/** The status of both systems while ACLs are disabled. */
const OFF = 401;

export const NO_ACLS = { policies: 0, roles: 0, auth_methods: 0, binding_rules: 0, tokens: 0 };

/** Copies all ACL objects, if both clusters have ACLs enabled. Returns how many of each kind. */
export async function copyAcls(migration: Migration): Promise<typeof NO_ACLS> {
  const { from, to, differences } = migration;
  const theirs = await from.request("acl/policies", { expected: [OFF] });
  if (theirs.status === OFF) return NO_ACLS;
  const own = await to.request("acl/policies", { expected: [OFF] });
  if (own.status === OFF) {
    differences.push(
      "ACLs are disabled in Konsul, so policies, roles, auth methods and tokens were not copied: see acl.enabled",
    );
    return NO_ACLS;
  }
  // All is decided before the first write, which raises the index of ACLs.
  const policies = await planPolicies(migration);
  const { roles, ownIds } = await planRoles(migration, policies.deleted);
  const logins = await planLogins(migration);
  const tokens = await planTokens(migration, { deletedPolicies: policies.deleted, roleIds: ownIds, ...logins });
  const granting = { policies: await policies.write(), roles: await roles.write() };
  const { methodNames, ...counts } = await logins.write();
  return { ...granting, ...counts, tokens: await tokens.write(methodNames) };
}

async function planPolicies(migration: Migration): Promise<AclPlan> {
  const { from, to } = migration;
  const plan = new AclPlan(migration, { name: "policy", noun: "polic{y|ies}", list: "acl/policies" });
  const known = await plan.own<Policy>("Name");
  const all = (await plan.theirs<Policy>()).filter(({ ID }) => !ID.startsWith(BUILT_IN));
  for (const { ID } of all) {
    const { Name, Description, Rules } = await from.json<Policy>(`acl/policy/${ID}`);
    const own = known.get(Name);
    await plan.add({
      key: Name,
      name: Name,
      own: own && { ...own, id: own.ID },
      body: { Name, Description, Rules },
      differs: async () => (await to.json<Policy>(`acl/policy/${own?.ID}`)).Rules !== Rules,
    });
  }
  const names = new Set(all.map(({ Name }) => Name));
  plan.nameOrphans([...known.values()].flatMap(({ Name }) => (names.has(Name) ? [] : { key: Name, name: Name })));
  return plan;
}

/** `ownIds`: for each role that Konsul will have, its ID there by its ID in the source. */
async function planRoles(
  migration: Migration,
  deletedPolicies: ReadonlySet<string>,
): Promise<{ readonly roles: AclPlan; readonly ownIds: ReadonlyMap<string, string> }> {
  const roles = new AclPlan(migration, { name: "role", noun: "role{|s}", list: "acl/roles" });
  const byId = await roles.own<Role>("ID");
  const byName = new Map(Array.from(byId.values(), (role) => [role.Name, role]));
  const ownIds = new Map<string, string>();
  for (const role of await roles.theirs<Role>()) {
    // A role that was created in both clusters keeps the ID that it has in Konsul.
    const own = byId.get(role.ID) ?? byName.get(role.Name);
    const ID = own?.ID ?? role.ID;
    await roles.add({
      key: role.ID,
      name: role.Name,
      own: own && { ...own, id: ID },
      // `CreateIndex` marks a copy, which may choose its ID.
      body: { ID, ...pick(role, ["Name", "Description", "CreateIndex"]), ...grantsOf(role, deletedPolicies) },
      differs: () => own?.Name !== role.Name || grantsDiffer(own, role),
    });
    if (!roles.deleted.has(role.ID)) ownIds.set(role.ID, ID);
  }
  const matched = new Set(ownIds.values());
  roles.nameOrphans([...byId.values()].flatMap(({ ID, Name }) => (matched.has(ID) ? [] : { key: ID, name: Name })));
  return { roles, ownIds };
}

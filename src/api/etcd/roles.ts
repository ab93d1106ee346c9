// etcd's roles. Each is a role with one policy of the same name, except that `root` has the management policy.
import { etcdNameOf, NO_GRANTS, policyDetail, storedEtcdName } from "../../acl/index.ts";
import { MANAGEMENT, roleChange, type AclEditView } from "../../app/index.ts";
import { uuidOf } from "../../base/index.ts";
import { ACL_LIMITS, MANAGEMENT_POLICY, type AclChange, type AclRole, type AclRule } from "../../fsm/index.ts";
import { checkNewName, currentAcl, edit, keepRoot, refuse, ROOT, type Done } from "./auth-edit.ts";
import type { Call } from "./call.ts";
import { invalid } from "./errors.ts";
import { permissionsOf, ROOT_PERMISSION, ruleOf, withGrant, withoutGrant } from "./grants.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";

export function roleIdOf(name: string): string {
  return uuidOf(storedEtcdName(name));
}

/** @throws EtcdError */
export function roleNamed(look: AclEditView, name: string): Omit<AclRole, "id"> {
  return findRole(look, name) ?? refuse("role name not found");
}

/** Sorted. A role that only has such a name, and was not created through this API, is none of etcd's. */
export function roleNamesOf(roles: readonly Pick<AclRole, "id" | "name">[]): readonly string[] {
  return roles.flatMap(({ id, name }) => (id === uuidOf(name) ? (etcdNameOf(name) ?? []) : [])).toSorted();
}

/** The role `root` always counts as new, because granting it creates it. @throws Failure */
export function newRole({ context }: Call, look: AclEditView, name: string): readonly AclChange[] {
  if (findRole(look, name) !== undefined) return name === ROOT ? [] : refuse("role name already exists");
  const [stored, description] = [storedEtcdName(name), `etcd role ${name}`];
  const fields = { ...NO_GRANTS, id: roleIdOf(name), isNew: true, name: stored, description };
  const role = roleChange(context, look, fields);
  if (name === ROOT) return [{ ...role, policies: [MANAGEMENT_POLICY] }];
  if (look.policy(stored) !== undefined)
    refuse(`The role needs the name of the policy ${stored}: rename or delete that`);
  return [
    { kind: "acl-policy-set", name: stored, description, rules: [] },
    { ...role, policies: [stored] },
  ];
}

export async function addRole(call: Call, { name }: ValueOf<typeof M.NameRequest>): Promise<Done> {
  checkNewName("role", name);
  return edit(call, (look) => newRole(call, look, name));
}

export async function deleteRole(call: Call, { role }: ValueOf<typeof M.RoleRequest>): Promise<Done> {
  keepRoot(role);
  return edit(call, (look) => {
    const { name, policies } = roleNamed(look, role);
    const deletion = { kind: "acl-role-delete", id: roleIdOf(role) } as const;
    return policies.includes(name) ? [deletion, { kind: "acl-policy-remove", name }] : [deletion];
  });
}

export async function grantPermission(call: Call, { name, perm }: ValueOf<typeof M.RoleGrantRequest>): Promise<Done> {
  const rule = ruleOf(perm);
  return edit(call, (look) =>
    name === ROOT ? newRole(call, look, name) : changeRules(look, name, (rules) => withGrant(rules, rule)),
  );
}

export async function revokePermission(call: Call, request: ValueOf<typeof M.RoleRevokeRequest>): Promise<Done> {
  keepRoot(request.role);
  return edit(call, (look) =>
    changeRules(look, request.role, (rules) => {
      const rest = withoutGrant(rules, request);
      return rest.length < rules.length ? rest : refuse("permission is not granted to the role");
    }),
  );
}

/** A user may read its own roles. */
export async function getRole(
  call: Call,
  { role }: ValueOf<typeof M.RoleRequest>,
): Promise<GivenOf<typeof M.RoleGetResponse>> {
  const acl = await currentAcl(call);
  if (!roleNamesOf(acl.links(call.caller.accessor ?? "").roles).includes(role)) await call.demand(MANAGEMENT);
  const { name, policies } = roleNamed(acl, role);
  const rules = policies.includes(name) ? acl.policy(name)?.rules : undefined;
  return { header: call.header(), perm: role === ROOT ? [ROOT_PERMISSION] : permissionsOf(rules ?? []) };
}

export async function listRoles(call: Call): Promise<GivenOf<typeof M.RolesResponse>> {
  const roles = (await currentAcl(call)).roles().map(([id, { name }]) => ({ id, name }));
  return { header: call.header(), roles: roleNamesOf(roles) };
}

function findRole(look: AclEditView, name: string): Omit<AclRole, "id"> | undefined {
  const role = look.role(roleIdOf(name));
  return role?.name === storedEtcdName(name) ? role : undefined;
}

/** @throws EtcdError */
function changeRules(
  look: AclEditView,
  role: string,
  change: (rules: readonly AclRule[]) => readonly AclRule[],
): readonly AclChange[] {
  const { name, policies } = roleNamed(look, role);
  const policy = look.policy(name);
  // The native translation of a policy in Consul's format may allow more than its text.
  if (policy === undefined || !policies.includes(name) || policyDetail(look, name) !== undefined)
    refuse(`The role no longer has the native policy ${name}: change it with konsul acl`);
  const rules = change(policy.rules);
  if (rules.length > ACL_LIMITS.rulesMax) throw invalid(`A role may have ${ACL_LIMITS.rulesMax} permissions`);
  return Bun.deepEquals(rules, policy.rules)
    ? []
    : [{ kind: "acl-policy-set", name, description: policy.description, rules }];
}

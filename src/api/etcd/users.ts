// etcd's users. Each is a local token whose detail stores its random secret, and the hash of the user's password.
import { etcdNameOf, grantsOfToken, storedEtcdName, tokenDetail } from "../../acl/index.ts";
import { hashSecret, MANAGEMENT, tokenChanges, type AclEditView, type ServerContext } from "../../app/index.ts";
import { ACL_LIMITS, type AclChange } from "../../fsm/index.ts";
import { checkNewName, currentAcl, edit, keepRoot, refuse, ROOT, type Done } from "./auth-edit.ts";
import type { Call } from "./call.ts";
import { invalid } from "./errors.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";
import { hashFromBase64, hashPassword, isPasswordOf } from "./passwords.ts";
import { newRole, roleIdOf, roleNamed, roleNamesOf } from "./roles.ts";

export interface Credentials {
  readonly secret: string;
  /** The bcrypt hash; empty: the user has no password. */
  readonly passwordHash: string;
}

/** What a user logs in with. A token that an earlier release created with the user's accessor has none. */
export function credentialsOf(look: Pick<AclEditView, "detail">, name: string): Credentials | undefined {
  const { secret = "", passwordHash } = tokenDetail(look, storedEtcdName(name)) ?? {};
  return passwordHash === undefined ? undefined : { secret, passwordHash };
}

/** Creates the user's token, or replaces it by one with the same grants, which ends all logins. @throws Failure */
export function withNewSecret(
  context: ServerContext,
  look: AclEditView,
  name: string,
  passwordHash: string,
): readonly AclChange[] {
  const [accessor, secret] = [storedEtcdName(name), crypto.randomUUID()];
  const before = look.token(accessor);
  const { description = `etcd user ${name}`, expiresAt = 0 } = before ?? {};
  const created = { secret, secretHash: hashSecret(secret), expiresAt, isLocal: true, passwordHash };
  const changes = tokenChanges(context, look, { ...grantsOfToken(look, accessor), accessor, description, created });
  return before === undefined ? changes : [{ kind: "acl-token-delete", accessor }, ...changes];
}

export async function addUser(call: Call, request: ValueOf<typeof M.UserAddRequest>): Promise<Done> {
  const { name, options } = request;
  checkNewName("user", name);
  const hash = options?.no_password === true ? "" : await hashPassword(passwordIn(request));
  return edit(call, (look) =>
    look.token(storedEtcdName(name)) === undefined
      ? withNewSecret(call.context, look, name, hash)
      : refuse("user name already exists"),
  );
}

/** Provisioning scripts set the same password on every run. That must not end the watches of the user's clients. */
export async function changePassword(call: Call, request: ValueOf<typeof M.UserPasswordRequest>): Promise<Done> {
  const { name } = request;
  const hash = await newHashOf(request, credentialsOf(await currentAcl(call), name)?.passwordHash ?? "");
  return edit(call, (look) => {
    userNamed(look, name);
    return credentialsOf(look, name)?.passwordHash === hash ? [] : withNewSecret(call.context, look, name, hash);
  });
}

/** @throws EtcdError */
async function newHashOf(request: ValueOf<typeof M.UserPasswordRequest>, before: string): Promise<string> {
  if (request.password === "" && request.hashedPassword !== "") return hashFromBase64(request.hashedPassword);
  const password = passwordIn(request);
  return (await isPasswordOf(before, password)) ? before : hashPassword(password);
}

export async function deleteUser(call: Call, { name }: ValueOf<typeof M.NameRequest>): Promise<Done> {
  keepRoot(name);
  return edit(call, (look) => [{ kind: "acl-token-delete", accessor: userNamed(look, name).accessor }]);
}

export async function grantRole(call: Call, { user, role }: ValueOf<typeof M.UserGrantRequest>): Promise<Done> {
  return edit(call, (look) => {
    const { accessor } = userNamed(look, user);
    if (role !== ROOT) roleNamed(look, role);
    const { roles } = grantsOfToken(look, accessor);
    if (roles.includes(roleIdOf(role))) return [];
    if (roles.length >= ACL_LIMITS.rolesMax) throw invalid(`A user may have ${ACL_LIMITS.rolesMax} roles`);
    const grant = { kind: "acl-token-roles", accessor, roles: [...roles, roleIdOf(role)] } as const;
    return role === ROOT ? [...newRole(call, look, role), grant] : [grant];
  });
}

export async function revokeRole(call: Call, { name, role }: ValueOf<typeof M.UserRevokeRequest>): Promise<Done> {
  keepRoot(name, role);
  return edit(call, (look) => {
    const { accessor } = userNamed(look, name);
    const { roles } = grantsOfToken(look, accessor);
    if (!roles.includes(roleIdOf(role))) refuse("role is not granted to the user");
    return [{ kind: "acl-token-roles", accessor, roles: roles.filter((id) => id !== roleIdOf(role)) }];
  });
}

/** A user may read itself. */
export async function getUser(
  call: Call,
  { name }: ValueOf<typeof M.NameRequest>,
): Promise<GivenOf<typeof M.RolesResponse>> {
  const acl = await currentAcl(call);
  if (call.caller.accessor !== storedEtcdName(name)) await call.demand(MANAGEMENT);
  return { header: call.header(), roles: roleNamesOf(acl.links(userNamed(acl, name).accessor).roles) };
}

export async function listUsers(call: Call): Promise<GivenOf<typeof M.UsersResponse>> {
  const users = (await currentAcl(call)).tokens().flatMap(([accessor]) => etcdNameOf(accessor) ?? []);
  return { header: call.header(), users: users.toSorted() };
}

/** Only the servers' settings enable authentication, so this call confirms that they do. */
export async function enableAuthentication(call: Call): Promise<Done> {
  const acl = await currentAcl(call);
  if (call.context.access.isAllowedByDefault)
    refuse("Clients without a user may use all keys: set acl.default_policy to deny");
  const root = storedEtcdName(ROOT);
  // On this error, etcdctl grants the role itself.
  if (acl.token(root) !== undefined && !roleNamesOf(acl.links(root).roles).includes(ROOT))
    refuse("root user does not have root role");
  return { header: call.header() };
}

/** @throws EtcdError */
function userNamed(look: AclEditView, name: string): { readonly accessor: string } {
  const accessor = storedEtcdName(name);
  return look.token(accessor) === undefined ? refuse("user name not found") : { accessor };
}

/** @throws EtcdError */
function passwordIn({ password, hashedPassword }: ValueOf<typeof M.UserPasswordRequest>): string {
  if (hashedPassword !== "") throw invalid("hashedPassword only changes a password, and excludes the field password");
  return password;
}

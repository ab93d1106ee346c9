// The changes that write roles, and the grants of tokens. Both APIs pass them to `editAcl`.
import {
  grantsOfToken,
  identitiesToConsul,
  loginDenialsIn,
  problemOfGrants,
  problemOfName,
  ROLE_NAME,
  rulesOfGrants,
  tokenDetail,
  type TokenDetail,
  type TokenGrants,
} from "../acl/index.ts";
import {
  ACL_LIMITS,
  MANAGEMENT_POLICY,
  READ_ONLY_POLICY,
  WITHHELD_SECRET,
  type AclChange,
  type AclCommand,
  type AclGrants,
  type AclRole,
} from "../fsm/index.ts";
import type { AclEditView } from "./acl-edit.ts";
import type { Context } from "./context.ts";
import { ApiError, badRequest } from "./errors.ts";
import { hashSecret } from "./secret-hash.ts";

type Cluster = Pick<Context, "datacenter" | "clock">;
type Grants = Omit<TokenGrants, "login">;

export interface RoleEdit extends AclGrants {
  readonly id: string;
  /** Whether the role must not exist yet. Otherwise it must exist. */
  readonly isNew: boolean;
  readonly name: string;
  readonly description: string;
}

/** All that a token has afterwards. */
export interface TokenEdit extends Grants {
  readonly accessor: string;
  readonly description: string;
  /** Makes a token that exists local. No edit makes one global again. */
  readonly becomesLocal?: boolean;
  /** As in `TokenDetail`. Missing: the token keeps what it has. */
  readonly expiryOffset?: string | undefined;
  /** Missing: the token exists, and keeps these. */
  readonly created?: {
    readonly secretHash: string;
    /** 0: never. */
    readonly expiresAt: number;
    /** Only for Consul's API and etcd's users, which return it later. */
    readonly secret?: string;
    readonly passwordHash?: string;
    readonly isLocal?: boolean;
  };
}

export interface NewLogin extends Grants, Omit<AclCommand<"acl-login">, "kind" | "detail" | "nodeId"> {
  readonly isLocal: boolean;
  readonly expiryOffset?: string | undefined;
  /** Rules in Consul's language, which the token keeps through every edit. */
  readonly denials?: readonly string[];
}

const FIELD_LISTS = ["serviceIdentities", "nodeIdentities", "templatedPolicies"] as const;

/** The names of the lists in the native API. */
const FIELDS = {
  serviceIdentities: "service_identities",
  nodeIdentities: "node_identities",
  templatedPolicies: "templated_policies",
} as const;

/** Creates or replaces a role. `acl-role-delete` deletes one. @throws ApiError */
export function roleChange({ datacenter }: Cluster, look: AclEditView, edit: RoleEdit): AclCommand<"acl-role-set"> {
  const { id, name, description } = edit;
  const before = look.role(id);
  if (before === undefined && !edit.isNew) throw new ApiError("not_found", "There is no such role");
  if (before !== undefined && edit.isNew) throw new ApiError("conflict", `A role with the ID ${id} already exists`);
  const problem = problemOfName(name, ROLE_NAME);
  if (problem !== undefined) throw badRequest("name", problem);
  if ((look.roleNamed(name)?.id ?? id) !== id)
    throw new ApiError("conflict", `A role with the name "${name}" already exists`, { fields: { field: "name" } });
  for (const list of FIELD_LISTS) {
    checkCount(FIELDS[list], edit[list], ACL_LIMITS.identitiesMax);
    for (const one of edit[list]) {
      const datacenters = "datacenters" in one ? one.datacenters : [one.datacenter];
      checkCount(`${FIELDS[list]}.datacenters`, datacenters, ACL_LIMITS.identitiesMax);
      if ([one.name, ...datacenters].some((text) => Buffer.byteLength(text) > ACL_LIMITS.roleNameBytesMax))
        throw badRequest(FIELDS[list], `must have names of at most ${ACL_LIMITS.roleNameBytesMax} bytes`);
    }
  }
  return { kind: "acl-role-set", id, name, description, ...checked(look, edit, before), datacenter };
}

/** The role of a link. The ID takes precedence, because the role may have been renamed. */
export function linkedRole(
  look: AclEditView,
  { id = "", name = "" }: Partial<Record<"id" | "name", string>>,
): AclRole | undefined {
  if (id === "") return look.roleNamed(name);
  const row = id.length > ACL_LIMITS.nameBytesMax ? undefined : look.role(id);
  return row && { ...row, id };
}

/** Creates or replaces a token. @throws ApiError */
export function tokenChanges(
  cluster: Cluster,
  look: AclEditView,
  edit: TokenEdit,
): readonly [AclChange, ...AclChange[]] {
  const { accessor, description, created } = edit;
  const before = grantsOfToken(look, accessor);
  const grants = checked(look, edit, before);
  const roles = checkedRoles(look, edit.roles);
  const ofRoles = roles.length + before.roles.length > 0 ? [{ kind: "acl-token-roles", accessor, roles } as const] : [];
  const token = { accessor, description, policies: storedPolicies(grants) };
  const kept = editedDetail(keptDetail(look, edit), edit);
  const isPlain = kept === undefined && FIELD_LISTS.every((list) => grants[list].length === 0);
  if (isPlain && !grants.policies.includes(READ_ONLY_POLICY)) {
    if (created === undefined) return [{ kind: "acl-token-update", ...token }, ...ofRoles];
    return [
      { kind: "acl-token-create", ...token, secretHash: created.secretHash, expiresAt: created.expiresAt },
      ...ofRoles,
    ];
  }
  const secret = created === undefined ? {} : { secretHash: created.secretHash };
  const detail = detailOf(cluster, grants, kept);
  return [{ kind: "acl-token-write", ...token, ...secret, expiresAt: created?.expiresAt ?? 0, detail }, ...ofRoles];
}

/** The one command of a login. It needs no `editAcl`: `look` may be the state itself. @throws ApiError */
export function loginCommand(
  cluster: Cluster & Pick<Context, "replica">,
  look: AclEditView,
  login: NewLogin,
): AclCommand<"acl-login"> {
  const { method, subject, node, revision, tokensMax, accessor, secretHash, description, expiresAt, isLocal } = login;
  const grants = checked(look, login, undefined);
  const token = { accessor, secretHash, description, expiresAt, policies: storedPolicies(grants) };
  const roles = checkedRoles(look, login.roles);
  const detail = detailOf(cluster, grants, { isLocal, expiryOffset: login.expiryOffset, rules: login.denials ?? [] });
  const nodeId = cluster.replica.fsm.registry.node(node)?.id ?? "";
  return { kind: "acl-login", method, subject, node, nodeId, revision, tokensMax, ...token, roles, detail };
}

/** Without duplicates. @throws ApiError */
function checked(look: AclEditView, grants: AclGrants, before: AclGrants | undefined): AclGrants {
  const found = problemOfGrants(grants, before);
  if (found !== undefined) throw badRequest(`${FIELDS[found.list]}.${found.field}`, found.problem);
  const policies = distinct(grants.policies);
  checkCount("policies", policies, ACL_LIMITS.policiesMax);
  const unknown = policies.find((name) => ![MANAGEMENT_POLICY, READ_ONLY_POLICY].includes(name) && !look.policy(name));
  if (unknown !== undefined) throw missing("policies", `There is no policy ${unknown}: create it first`);
  return {
    policies,
    serviceIdentities: distinct(grants.serviceIdentities),
    nodeIdentities: distinct(grants.nodeIdentities),
    templatedPolicies: distinct(grants.templatedPolicies),
  };
}

function checkedRoles(look: AclEditView, given: readonly string[]): readonly string[] {
  const ids = distinct(given);
  checkCount("roles", ids, ACL_LIMITS.rolesMax);
  const unknown = ids.find((id) => look.role(id) === undefined);
  if (unknown !== undefined) throw missing("roles", `There is no role ${unknown}: create it first`);
  return ids;
}

function checkCount(field: string, list: readonly unknown[], countMax: number): void {
  if (list.length > countMax) throw badRequest(field, `must have at most ${countMax} entries`);
}

function missing(field: string, message: string): ApiError {
  return new ApiError("bad_request", message, { fields: { field } });
}

function distinct<T>(list: readonly T[]): readonly T[] {
  return [...new Map(list.map((one) => [JSON.stringify(one), one])).values()];
}

/** A token's row cannot name the read-only policy: its detail does. */
function storedPolicies({ policies }: AclGrants): readonly string[] {
  return policies.filter((name) => name !== READ_ONLY_POLICY);
}

type KeptDetail = Partial<
  Pick<TokenDetail, "secret" | "passwordHash" | "createTime" | "isLocal" | "isBootstrap" | "expiryOffset" | "rules">
>;

function editedDetail(kept: KeptDetail | undefined, { becomesLocal, expiryOffset }: TokenEdit): KeptDetail | undefined {
  const local = becomesLocal === true ? { ...kept, isLocal: true } : kept;
  return expiryOffset === undefined ? local : { ...local, expiryOffset };
}

/** Undefined: the token has no detail so far. */
function keptDetail(look: AclEditView, { accessor, created }: TokenEdit): KeptDetail | undefined {
  if (created !== undefined) return created.secret === undefined ? undefined : created;
  const detail = tokenDetail(look, accessor);
  if (detail?.secret === WITHHELD_SECRET) return detail;
  // Release 0.2.0 stored a wrong secret with some tokens.
  return (
    detail && (hashSecret(detail.secret) === look.token(accessor)?.secretHash ? detail : { ...detail, secret: "" })
  );
}

/** A token stores the rules of its identities as text, by which it is judged. @throws ApiError */
function detailOf({ clock, datacenter }: Cluster, grants: AclGrants, kept: KeptDetail = {}): string {
  const { secret = "", createTime = new Date(clock.wall()).toISOString(), isLocal = false } = kept;
  const granted = rulesOfGrants(grants, datacenter).flatMap((one) => one.rules);
  const rules = distinct([...granted, ...loginDenialsIn(kept.rules ?? [])]);
  const isReadOnly = grants.policies.includes(READ_ONLY_POLICY);
  const detail: TokenDetail = { secret, createTime, isLocal, ...identitiesToConsul(grants), rules, isReadOnly };
  const { isBootstrap, expiryOffset, passwordHash } = kept;
  const text = JSON.stringify({ ...detail, isBootstrap, expiryOffset, passwordHash });
  if (Buffer.byteLength(text) > ACL_LIMITS.detailBytesMax)
    throw new ApiError("bad_request", "The token has too many identities and templated policies: use a policy");
  return text;
}

import { format } from "../../base/index.ts";
import { ACL_LIMITS } from "../limits.ts";
import type { StoredRowFormat } from "../state/row-format.ts";
import { aclDescription, aclName } from "./acl-row.ts";

const { list, record, text, u53 } = format;

/** May read everything. Like `global-management`, it has no row. */
export const READ_ONLY_POLICY = "builtin/global-read-only";

const name = text(ACL_LIMITS.roleNameBytesMax);
const datacenters = list(name, ACL_LIMITS.identitiesMax);

const grantFields = {
  /** Names, built-in ones too. */
  policies: list(text(ACL_LIMITS.nameBytesMax), ACL_LIMITS.policiesMax),
  /** Without datacenters, an identity counts in all. */
  serviceIdentities: list(record({ name, datacenters }), ACL_LIMITS.identitiesMax),
  nodeIdentities: list(record({ name, datacenter: name }), ACL_LIMITS.identitiesMax),
  /** `name` is the template's variable; empty: it has none. */
  templatedPolicies: list(record({ template: name, name, datacenters }), ACL_LIMITS.identitiesMax),
};

export const roleFields = {
  name,
  description: aclDescription,
  ...grantFields,
  /** That of the cluster when the role was written. Identities for other datacenters grant nothing. */
  datacenter: name,
};

/** IDs of roles. */
export const aclRoles = list(aclName, ACL_LIMITS.rolesMax);

const role = record({
  ...roleFields,
  /** Tells it from a deleted role with the same ID, which tokens may still name. A restore keeps it. */
  generation: u53,
  createIndex: u53,
  modifyIndex: u53,
});

/** What gives permissions to a role or a token. */
export type AclGrants = format.RecordOf<typeof grantFields>;
/** By ID. */
export type AclRoleRow = format.ValueOf<typeof role>;
export type AclRole = AclRoleRow & { readonly id: string };

export const roleRowFormat: StoredRowFormat<AclRoleRow> = { section: 42, name: "acl-roles", ...role };

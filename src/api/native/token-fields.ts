import { grantsOfToken, tokenDetail } from "../../acl/index.ts";
import { ApiError, type ValueOf } from "../../app/index.ts";
import type { AclGrants, AclRows, AclTokenRow } from "../../fsm/index.ts";
import type { GRANT_FIELDS, TOKEN } from "./schemas/acl.ts";
import type { ObjectOf } from "./schemas/schema.ts";

/** A token in a response, without its secret. @throws ApiError if there is none */
export function tokenFields(acl: AclRows, accessor: string): ValueOf<typeof TOKEN> {
  const row = acl.token(accessor);
  if (row === undefined) throw new ApiError("not_found", "There is no such token");
  const { login, ...grants } = grantsOfToken(acl, accessor);
  const roles = acl.links(accessor).roles.map(({ name }) => name);
  return {
    ...fieldsOfPlainToken(accessor, row, { ...grants, roles }),
    ...(login && {
      auth_method: login.method,
      subject: login.subject,
      node: login.node === "" ? null : login.node,
      created_at: tokenDetail(acl, accessor)?.createTime ?? null,
    }),
  };
}

/** The same for a token that no login created. `roles`: their names. */
export function fieldsOfPlainToken(
  accessor: string,
  row: Pick<AclTokenRow, "description" | "expiresAt" | "createIndex" | "modifyIndex">,
  grants: AclGrants & { readonly roles: readonly string[] },
): ValueOf<typeof TOKEN> {
  return {
    accessor_id: accessor,
    description: row.description,
    ...grantFields(grants),
    roles: grants.roles,
    auth_method: null,
    subject: null,
    node: null,
    created_at: null,
    expires_at: row.expiresAt === 0 ? null : new Date(row.expiresAt).toISOString(),
    create_index: row.createIndex,
    modify_index: row.modifyIndex,
  };
}

export function grantFields(grants: AclGrants): ObjectOf<typeof GRANT_FIELDS> {
  return {
    policies: grants.policies,
    service_identities: grants.serviceIdentities,
    node_identities: grants.nodeIdentities,
    templated_policies: grants.templatedPolicies,
  };
}

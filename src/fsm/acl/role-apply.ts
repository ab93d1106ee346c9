import { utf8, type LogIndex } from "../../base/index.ts";
import { asciiLower } from "../registry/fields.ts";
import type { AclCommand, AclResult } from "./acl-command.ts";
import type { AclTables } from "./acl-tables.ts";
import type { TokenLinksRow } from "./login-row.ts";
import { unknownPolicy } from "./policy-apply.ts";
import { tokenToChange } from "./token-apply.ts";

export function setRole(
  tables: AclTables,
  index: LogIndex,
  command: AclCommand<"acl-role-set">,
): AclResult | undefined {
  const { kind: _, id, ...fields } = command;
  if ((roleIdOf(tables, fields.name) ?? id) !== id) return { kind: "acl-exists" };
  const unknown = unknownPolicy(tables, fields.policies);
  if (unknown !== undefined) return unknown;
  const { generation = index, createIndex = index } = tables.roles.get(utf8(id)) ?? {};
  tables.roles.set(utf8(id), { ...fields, generation, createIndex, modifyIndex: index });
  return undefined;
}

/** As in Consul, the case of a role's name does not matter. */
export function roleIdOf({ lookups }: AclTables, name: string): string | undefined {
  const [id] = lookups.rolesByName.membersOf(asciiLower(name));
  return id;
}

export function setTokenRoles(
  tables: AclTables,
  index: LogIndex,
  { accessor, roles: ids }: AclCommand<"acl-token-roles">,
): AclResult | undefined {
  const key = utf8(accessor);
  const token = tokenToChange(tables, index, accessor);
  if (token === undefined) return { kind: "acl-not-found" };
  const roles = roleLinks(tables, ids);
  if (roles === undefined) return { kind: "acl-moved" };
  const links = { ...tables.links.get(key), roles };
  if (roles.length === 0 && links.login === undefined) tables.links.delete(key);
  else tables.links.set(key, links);
  tables.tokens.set(key, { ...token, modifyIndex: index });
  return undefined;
}

/** Undefined: one of the roles does not exist. */
export function roleLinks({ roles }: AclTables, ids: readonly string[]): TokenLinksRow["roles"] | undefined {
  const links = ids.flatMap((id) => {
    const role = roles.get(utf8(id));
    return role === undefined ? [] : [{ id, generation: role.generation }];
  });
  return links.length === ids.length ? links : undefined;
}

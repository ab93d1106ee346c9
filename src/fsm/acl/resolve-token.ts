import { utf8 } from "../../base/index.ts";
import { detailKey } from "./acl-detail.ts";
import type { AclTokenRow } from "./acl-row.ts";
import type { AclTableName, ReadableAclTables } from "./acl-tables.ts";
import type { AclLogin } from "./login-row.ts";
import { READ_ONLY_POLICY, type AclRole } from "./role-row.ts";

/** A row that may be missing: its absence decides, too. */
export interface AclRowKey {
  readonly table: AclTableName;
  readonly key: Uint8Array;
}

/** What a token has besides its row and its detail. */
export interface TokenLinks {
  /** Those that exist. */
  readonly roles: readonly AclRole[];
  readonly login?: AclLogin;
}

export interface ResolvedToken extends TokenLinks {
  /** The effective policies: its own and those of its roles, except the built-in read-only one. */
  readonly policies: readonly string[];
}

/** The only place that follows a token to its policies, for decisions and for the caches of client agents. */
export function resolveToken(tables: ReadableAclTables, accessor: string): ResolvedToken {
  const token = liveToken(tables, utf8(accessor));
  if (token === undefined) return { policies: [], roles: [] };
  const links = linksOf(tables, accessor);
  const policies = new Set([...token.policies, ...links.roles.flatMap((role) => role.policies)]);
  policies.delete(READ_ONLY_POLICY);
  return { ...links, policies: [...policies] };
}

/** The row of a token, unless its auth method was deleted: such a row only waits to be swept. */
export function liveToken(tables: ReadableAclTables, key: Uint8Array): AclTokenRow | undefined {
  return isOrphan(tables, key) ? undefined : tables.tokens.get(key);
}

export function isOrphan({ links, methods }: ReadableAclTables, key: Uint8Array): boolean {
  const login = links.get(key)?.login;
  return login !== undefined && methods.get(utf8(login.method))?.generation !== login.generation;
}

export function linksOf(tables: ReadableAclTables, accessor: string): TokenLinks {
  const links = tables.links.get(utf8(accessor));
  const roles = (links?.roles ?? []).flatMap(({ id, generation }) => {
    const role = tables.roles.get(utf8(id));
    return role?.generation === generation ? [{ ...role, id }] : [];
  });
  return { ...links, roles };
}

/** A state with these rows makes the same decisions for the token. None of them has an auth method's config. */
export function decidingRowsOf(tables: ReadableAclTables, accessor: string): readonly AclRowKey[] {
  const { roles = [], login } = tables.links.get(utf8(accessor)) ?? {};
  return [
    ...ownRowsOf(accessor),
    ...roles.map(({ id }) => ({ table: "roles", key: utf8(id) }) as const),
    ...(login === undefined ? [] : [{ table: "methods", key: utf8(login.method) } as const]),
    ...resolveToken(tables, accessor).policies.flatMap(rowsOfPolicy),
  ];
}

/** The rows that no other token shares. */
export function ownRowsOf(accessor: string): readonly AclRowKey[] {
  return [
    { table: "tokens", key: utf8(accessor) },
    { table: "details", key: detailKey("token", accessor) },
    { table: "links", key: utf8(accessor) },
  ];
}

export function rowsOfPolicy(name: string): readonly AclRowKey[] {
  return [
    { table: "policies", key: utf8(name) },
    { table: "details", key: detailKey("policy", name) },
  ];
}

import { fromUtf8, utf8 } from "../../base/index.ts";
import { detailKey } from "./acl-detail.ts";
import type { AclPolicyRow, AclTokenRow } from "./acl-row.ts";
import type { ReadableAclTables } from "./acl-tables.ts";
import type { AclAuthMethodRow, AclBindingRuleRow, StoredMethodRow } from "./login-row.ts";
import { isOrphan, linksOf, liveToken, type TokenLinks } from "./resolve-token.ts";
import type { AclRoleRow } from "./role-row.ts";

/** The objects of access control. Lists are in the order of their keys. Tokens of deleted auth methods are left out. */
export interface AclRows {
  policy(name: string): AclPolicyRow | undefined;
  policies(): Iterable<readonly [name: string, AclPolicyRow]>;
  token(accessor: string): AclTokenRow | undefined;
  tokens(): Iterable<readonly [accessor: string, AclTokenRow]>;
  /** The fields that only Consul's API has; undefined: the native API made this policy or token. */
  detail(kind: "policy" | "token", name: string): string | undefined;
  links(accessor: string): TokenLinks;
  role(id: string): AclRoleRow | undefined;
  roles(): Iterable<readonly [id: string, AclRoleRow]>;
  authMethod(name: string): AclAuthMethodRow | undefined;
  authMethods(): Iterable<readonly [name: string, AclAuthMethodRow]>;
  bindingRule(id: string): AclBindingRuleRow | undefined;
  /** Of one auth method, or of all. */
  bindingRules(method?: string): Iterable<readonly [id: string, AclBindingRuleRow]>;
}

export function aclRowsOf(tables: ReadableAclTables): AclRows {
  const { policies, tokens, details, roles, methods, bindings } = tables;
  const withConfig = (name: string, row: StoredMethodRow): AclAuthMethodRow => ({
    ...row,
    config: details.get(detailKey("method", name))?.json ?? "{}",
    secret: details.get(detailKey("method-secret", name))?.json ?? "",
  });
  return {
    policy: (name) => policies.get(utf8(name)),
    policies: () => named(policies.range({})),
    token: (accessor) => liveToken(tables, utf8(accessor)),
    tokens: () => named(Iterator.from(tokens.range({})).filter(([key]) => !isOrphan(tables, key))),
    detail: (kind, name) => details.get(detailKey(kind, name))?.json,
    links: (accessor) => linksOf(tables, accessor),
    role: (id) => roles.get(utf8(id)),
    roles: () => named(roles.range({})),
    authMethod: (name) => {
      const row = methods.get(utf8(name));
      return row && withConfig(name, row);
    },
    authMethods: () => named(methods.range({})).map(([name, row]) => [name, withConfig(name, row)] as const),
    bindingRule: (id) => bindings.get(utf8(id)),
    bindingRules: (method) => named(bindings.range({})).filter(([, row]) => (method ?? row.method) === row.method),
  };
}

function* named<Row>(rows: Iterable<readonly [Uint8Array, Row]>): Generator<readonly [string, Row]> {
  for (const [key, row] of rows) yield [fromUtf8(key), row];
}

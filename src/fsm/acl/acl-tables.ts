import type { DatacenterRow } from "../datacenters/datacenter-row.ts";
import type { StateTable } from "../state/state-table.ts";
import type { AclDetailRow } from "./acl-detail.ts";
import type { AclLookups } from "./acl-lookups.ts";
import type { AclBootstrapRow, AclPolicyRow, AclTokenRow } from "./acl-row.ts";
import type { AclBindingRuleRow, StoredMethodRow, TokenLinksRow } from "./login-row.ts";
import type { AclRoleRow } from "./role-row.ts";

interface RowTypes {
  readonly policies: AclPolicyRow;
  readonly tokens: AclTokenRow;
  readonly details: AclDetailRow;
  readonly links: TokenLinksRow;
  readonly roles: AclRoleRow;
  readonly methods: StoredMethodRow;
  readonly bindings: AclBindingRuleRow;
}

export type AclTableName = keyof RowTypes;

/** The present tables, or a moment of them. */
export type ReadableAclTables = {
  readonly [Name in AclTableName]: {
    get(key: Uint8Array): RowTypes[Name] | undefined;
    range(all: Readonly<Record<string, never>>): Iterable<readonly [Uint8Array, RowTypes[Name]]>;
  };
};

/** The tables that the commands of this domain read and change. */
export type AclTables = { readonly [Name in AclTableName]: StateTable<RowTypes[Name]> } & {
  readonly bootstrap: StateTable<AclBootstrapRow>;
  readonly datacenters: Pick<StateTable<DatacenterRow>, "size">;
  readonly lookups: AclLookups;
};

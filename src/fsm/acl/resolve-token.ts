import { utf8 } from "../../base/index.ts";
import type { AclTables } from "./acl-apply.ts";
import { detailKey } from "./acl-detail.ts";

/** A row that may be missing: its absence decides, too. */
export interface AclRowKey {
  readonly table: Exclude<keyof AclTables, "bootstrap">;
  readonly key: Uint8Array;
}

export interface ResolvedToken {
  /** The effective policies. */
  readonly policies: readonly string[];
  /** A state with these rows makes the same decisions for the token. */
  readonly rows: readonly AclRowKey[];
}

/** The only place that follows a token to its policies, for decisions and for the caches of client agents. */
export function resolveToken({ tokens }: AclTables, accessor: string): ResolvedToken {
  const policies = tokens.get(utf8(accessor))?.policies ?? [];
  return { policies, rows: [...ownRowsOf(accessor), ...policies.flatMap(rowsOfPolicy)] };
}

/** The rows that no other token shares. */
export function ownRowsOf(accessor: string): readonly AclRowKey[] {
  return [
    { table: "tokens", key: utf8(accessor) },
    { table: "details", key: detailKey("token", accessor) },
  ];
}

function rowsOfPolicy(name: string): readonly AclRowKey[] {
  return [
    { table: "policies", key: utf8(name) },
    { table: "details", key: detailKey("policy", name) },
  ];
}

import { ByteReader, format, utf8 } from "../../base/index.ts";
import type { CopiedRow } from "../state/copied-row.ts";
import { detailKey } from "./acl-detail.ts";
import type { AclTables } from "./acl-tables.ts";
import { decidingRowsOf, ownRowsOf, rowsOfPolicy, type AclRowKey } from "./resolve-token.ts";

/** The rows that decide the permissions of a token, for a client agent's cache. */
export function aclRowsFor(tables: AclTables, accessor: string): readonly CopiedRow[] {
  return decidingRowsOf(tables, accessor).map((row) => copyOf(tables, row));
}

/** What a token has in the place of its own policies and detail. */
export interface FlatToken {
  readonly policies: readonly string[];
  readonly detail: string;
}

/** The same in the tables of cluster version 2 alone. */
export function flatAclRowsFor(
  tables: AclTables,
  accessor: string,
  { policies, detail }: FlatToken,
): readonly CopiedRow[] {
  const { tokens, details } = tables;
  const token = tokens.get(utf8(accessor));
  return [
    { section: tokens.number, key: utf8(accessor), row: token && format.encode(tokens.format, { ...token, policies }) },
    {
      section: details.number,
      key: detailKey("token", accessor),
      row: format.encode(details.format, { json: detail }),
    },
    ...policies.flatMap(rowsOfPolicy).map((row) => copyOf(tables, row)),
  ];
}

/** The rows that make a copy forget a token. Others may have its policies. */
export function aclRowsWithout(tables: AclTables, accessor: string): readonly CopiedRow[] {
  return ownRowsOf(accessor).map(({ table, key }) => ({ section: tables[table].number, key, row: undefined }));
}

/** Takes over such rows, and ignores those of other tables. */
export function takeAclRows(tables: AclTables, rows: readonly CopiedRow[]): void {
  const { policies, tokens, details, links, roles, methods } = tables;
  for (const { section, key, row } of rows) {
    const reader = row === undefined ? undefined : new ByteReader(row);
    for (const table of [policies, tokens, details, links, roles, methods])
      if (table.number === section) table.take(key, reader);
  }
}

function copyOf(tables: AclTables, { table, key }: AclRowKey): CopiedRow {
  return { section: tables[table].number, key, row: tables[table].getPart(key, (row) => row.rest()) };
}

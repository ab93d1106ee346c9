import { ByteReader, ByteWriter } from "../../base/index.ts";
import type { CopiedRow } from "../state/copied-row.ts";
import { detailRowFormat } from "./acl-detail.ts";
import type { AclTables } from "./acl-tables.ts";
import { decidingRowsOf, ownRowsOf, type AclRowKey } from "./resolve-token.ts";

/** The rows that decide the permissions of a token, for a client agent's cache. */
export function aclRowsFor(tables: AclTables, accessor: string): readonly CopiedRow[] {
  return decidingRowsOf(tables, accessor).map((row) => copyOf(tables, row));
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
  const json = table === "details" ? tables.details.get(key)?.json : undefined;
  // Only servers verify passwords, so a hash never leaves them.
  if (json?.includes('"passwordHash":') === true) {
    const out = new ByteWriter();
    detailRowFormat.write(out, { json: JSON.stringify({ ...JSON.parse(json), passwordHash: undefined }) });
    return { section: tables.details.number, key, row: out.finish() };
  }
  return { section: tables[table].number, key, row: tables[table].getPart(key, (row) => row.rest()) };
}

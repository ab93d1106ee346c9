import { utf8, type LogIndex } from "../../base/index.ts";
import type { AclCommand, AclResult } from "./acl-command.ts";
import { detailKey } from "./acl-detail.ts";
import { ANONYMOUS, MANAGEMENT_POLICY, type AclTokenRow } from "./acl-row.ts";
import type { AclTables } from "./acl-tables.ts";
import { unknownPolicy } from "./policy-apply.ts";
import { liveToken, ownRowsOf } from "./resolve-token.ts";

type Fields<Kind> = Omit<AclCommand<Kind>, "kind">;

const BOOTSTRAP_KEY = utf8("bootstrap");

export function createToken(
  tables: AclTables,
  index: LogIndex,
  { accessor, secretHash, description, policies, expiresAt }: Fields<"acl-token-create">,
): AclResult | undefined {
  if (accessor === ANONYMOUS) return { kind: "acl-built-in" };
  if (liveToken(tables, utf8(accessor)) !== undefined) return { kind: "acl-exists" };
  const unknown = unknownPolicy(tables, policies);
  if (unknown !== undefined) return unknown;
  // Its auth method was deleted, and its rows were not swept yet.
  if (tables.tokens.has(utf8(accessor))) deleteToken(tables, accessor);
  const row = { secretHash, description, policies, expiresAt, createIndex: index, modifyIndex: index };
  tables.tokens.set(utf8(accessor), row);
  return undefined;
}

/** Its roles and identities stay. */
export function updateToken(
  tables: AclTables,
  index: LogIndex,
  { accessor, description, policies }: Fields<"acl-token-update">,
): AclResult | undefined {
  const before = tokenToChange(tables, index, accessor);
  if (before === undefined) return { kind: "acl-not-found" };
  const unknown = unknownPolicy(tables, policies);
  if (unknown !== undefined) return unknown;
  tables.tokens.set(utf8(accessor), { ...before, description, policies, modifyIndex: index });
  return undefined;
}

/** The token `anonymous` is made when it is not there. */
export function tokenToChange(tables: AclTables, index: LogIndex, accessor: string): AclTokenRow | undefined {
  const anonymous = { secretHash: "", description: "", policies: [], expiresAt: 0, createIndex: index };
  const row = liveToken(tables, utf8(accessor));
  return row ?? (accessor === ANONYMOUS ? { ...anonymous, modifyIndex: index } : undefined);
}

/** Makes the token, or changes the one that keeps its secret. */
export function writeToken(
  tables: AclTables,
  index: LogIndex,
  command: Fields<"acl-token-write">,
): AclResult | undefined {
  const { accessor, secretHash, detail } = command;
  const refusal =
    secretHash === undefined
      ? updateToken(tables, index, command)
      : createToken(tables, index, { ...command, secretHash });
  if (refusal === undefined) tables.details.set(detailKey("token", accessor), { json: detail });
  return refusal;
}

export function deleteToken(tables: AclTables, accessor: string): AclResult | undefined {
  const isKnown = liveToken(tables, utf8(accessor)) !== undefined;
  for (const { table, key } of ownRowsOf(accessor)) tables[table].delete(key);
  return isKnown ? undefined : { kind: "acl-not-found" };
}

export function sweepTokens(tables: AclTables, { accessors, seenAt }: Fields<"acl-tokens-sweep">): undefined {
  for (const accessor of accessors)
    if ((tables.tokens.get(utf8(accessor))?.createIndex ?? Infinity) <= seenAt) deleteToken(tables, accessor);
}

/** Index of the entry that last made a first token; undefined: there was none. */
export function bootstrapIndex(tables: AclTables): LogIndex | undefined {
  return tables.bootstrap.get(BOOTSTRAP_KEY)?.index;
}

export function bootstrap(
  tables: AclTables,
  index: LogIndex,
  { accessor, secretHash, resetIndex }: Fields<"acl-bootstrap">,
): AclResult | undefined {
  const done = bootstrapIndex(tables);
  if (done !== undefined && done !== resetIndex) return { kind: "acl-bootstrapped", index: done };
  if (tables.tokens.has(utf8(accessor)) || accessor === ANONYMOUS) return { kind: "acl-exists" };
  const first = { secretHash, description: "first token", policies: [MANAGEMENT_POLICY], expiresAt: 0 };
  tables.tokens.set(utf8(accessor), { ...first, createIndex: index, modifyIndex: index });
  tables.bootstrap.set(BOOTSTRAP_KEY, { index });
  return undefined;
}

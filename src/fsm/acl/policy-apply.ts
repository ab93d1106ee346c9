import { fromUtf8, utf8, type LogIndex } from "../../base/index.ts";
import type { StateTable } from "../state/state-table.ts";
import type { AclCommand, AclResult } from "./acl-command.ts";
import { detailKey } from "./acl-detail.ts";
import { MANAGEMENT_POLICY } from "./acl-row.ts";
import type { AclTables } from "./acl-tables.ts";
import { isOrphan } from "./resolve-token.ts";
import { READ_ONLY_POLICY } from "./role-row.ts";

export function setPolicy(
  { policies, details }: AclTables,
  index: LogIndex,
  command: AclCommand<"acl-policy-set" | "acl-policy-write">,
): AclResult | undefined {
  const { name, description, rules } = command;
  if (name === MANAGEMENT_POLICY) return { kind: "acl-built-in" };
  const createIndex = policies.get(utf8(name))?.createIndex ?? index;
  policies.set(utf8(name), { description, rules, createIndex, modifyIndex: index });
  if (command.kind === "acl-policy-write") details.set(detailKey("policy", name), { json: command.detail });
  // Rules of Consul's API, which are in the detail, could go on allowing more than the new ones.
  else details.delete(detailKey("policy", name));
  return undefined;
}

export function deletePolicy(tables: AclTables, name: string): AclResult | undefined {
  if (name === MANAGEMENT_POLICY) return { kind: "acl-built-in" };
  if (!tables.policies.has(utf8(name))) return { kind: "acl-not-found" };
  // Nothing must keep the name of a deleted policy: a later policy with this name would give it unexpected rights.
  for (const [key, token] of tables.tokens.range({}))
    if (token.policies.includes(name) && !isOrphan(tables, key))
      return { kind: "acl-policy-in-use", accessor: fromUtf8(key) };
  for (const [, role] of tables.roles.range({}))
    if (role.policies.includes(name)) return { kind: "acl-policy-in-role", role: role.name };
  tables.policies.delete(utf8(name));
  tables.details.delete(detailKey("policy", name));
  return undefined;
}

export function removePolicy(tables: AclTables, index: LogIndex, name: string): AclResult | undefined {
  if (name !== MANAGEMENT_POLICY) relink(tables, index, name, []);
  return deletePolicy(tables, name);
}

export function renamePolicy(
  tables: AclTables,
  index: LogIndex,
  { name, to }: AclCommand<"acl-policy-rename">,
): AclResult | undefined {
  const { policies, details } = tables;
  if ([name, to].includes(MANAGEMENT_POLICY)) return { kind: "acl-built-in" };
  const row = policies.get(utf8(name));
  if (row === undefined) return { kind: "acl-not-found" };
  if (policies.has(utf8(to))) return { kind: "acl-exists" };
  policies.delete(utf8(name));
  policies.set(utf8(to), { ...row, modifyIndex: index });
  const detail = details.get(detailKey("policy", name));
  if (detail !== undefined) {
    details.delete(detailKey("policy", name));
    details.set(detailKey("policy", to), detail);
  }
  relink(tables, index, name, [to]);
  return undefined;
}

export function unknownPolicy({ policies }: AclTables, names: readonly string[]): AclResult | undefined {
  const name = names.find((one) => one !== MANAGEMENT_POLICY && one !== READ_ONLY_POLICY && !policies.has(utf8(one)));
  return name === undefined ? undefined : { kind: "acl-unknown-policy", name };
}

/** Every token and role with the policy `name` gets `others` in its place. */
function relink({ tokens, roles }: AclTables, index: LogIndex, name: string, others: readonly string[]): void {
  const inTable = <Row extends { readonly policies: readonly string[] }>(table: StateTable<Row>): void => {
    for (const [key, row] of Array.from(table.range({})).filter(([, { policies }]) => policies.includes(name))) {
      const policies = row.policies.flatMap((one) => (one === name ? others : [one]));
      table.set(key, { ...row, policies, modifyIndex: index });
    }
  };
  inTable(tokens);
  inTable(roles);
}

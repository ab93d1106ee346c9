import { detailRowFormat } from "../acl/acl-detail.ts";
import { bootstrapRowFormat, policyRowFormat, tokenRowFormat } from "../acl/acl-row.ts";
import { bindingRowFormat, linksRowFormat, methodRowFormat } from "../acl/login-row.ts";
import { roleRowFormat } from "../acl/role-row.ts";
import { datacenterRowFormat } from "../datacenters/datacenter-row.ts";
import { eventRowFormat } from "../events/event-command.ts";
import { keyMarkFormat } from "../kv/key-mark-row.ts";
import { kvRowFormat } from "../kv/kv-row.ts";
import { leaseRowFormat } from "../leases/lease-row.ts";
import { onceRowFormat } from "../once/once-row.ts";
import { queryRowFormat } from "../prepared/query-command.ts";
import { checkRowFormat } from "../registry/check-row.ts";
import { instanceRowFormat } from "../registry/instance-row.ts";
import { markRowFormat } from "../registry/mark-row.ts";
import { nodeRowFormat } from "../registry/node-row.ts";
import { stagedRowFormat } from "../restore/staged-row.ts";
import { serviceRowFormat } from "../services/service-row.ts";
import { lockDelayRowFormat, sessionRowFormat } from "../sessions/session-row.ts";
import { settingsRowFormat } from "../settings/settings-row.ts";
import type { StoredRowFormat } from "./row-format.ts";

/** What the state machine must know of a replicated table. No field changes once it is released. */
export interface TableDeclaration<Row = unknown> {
  readonly format: StoredRowFormat<Row>;
  /** The cluster version that introduces it. No command of a lower version may add a row. */
  readonly since: number;
  /** After a restore it has the backup's rows (`replace`), those of neither state (`clear`), or its own (`keep`). */
  readonly restore: "replace" | "clear" | "keep";
  /** Whether the history records its changes. */
  readonly isRecorded: boolean;
}

/**
 * Every replicated table. Snapshots, the state hash, backups, restores and the history follow from this list. The
 * history records the changes of a restore in this order.
 */
export const TABLES = {
  keys: { format: kvRowFormat, since: 1, restore: "replace", isRecorded: true },
  settings: { format: settingsRowFormat, since: 1, restore: "replace", isRecorded: true },
  services: { format: serviceRowFormat, since: 1, restore: "replace", isRecorded: false },
  sessions: { format: sessionRowFormat, since: 1, restore: "clear", isRecorded: false },
  lockDelays: { format: lockDelayRowFormat, since: 1, restore: "keep", isRecorded: false },
  policies: { format: policyRowFormat, since: 1, restore: "replace", isRecorded: true },
  tokens: { format: tokenRowFormat, since: 1, restore: "replace", isRecorded: true },
  aclBootstrap: { format: bootstrapRowFormat, since: 1, restore: "replace", isRecorded: false },
  restoreParts: { format: stagedRowFormat, since: 1, restore: "clear", isRecorded: false },
  once: { format: onceRowFormat, since: 1, restore: "clear", isRecorded: false },
  nodes: { format: nodeRowFormat, since: 2, restore: "replace", isRecorded: true },
  instances: { format: instanceRowFormat, since: 2, restore: "replace", isRecorded: true },
  checks: { format: checkRowFormat, since: 2, restore: "replace", isRecorded: true },
  registryMarks: { format: markRowFormat, since: 2, restore: "clear", isRecorded: false },
  keyMarks: { format: keyMarkFormat, since: 2, restore: "clear", isRecorded: false },
  events: { format: eventRowFormat, since: 2, restore: "clear", isRecorded: false },
  aclDetails: { format: detailRowFormat, since: 2, restore: "replace", isRecorded: false },
  leases: { format: leaseRowFormat, since: 3, restore: "replace", isRecorded: true },
  roles: { format: roleRowFormat, since: 5, restore: "replace", isRecorded: true },
  authMethods: { format: methodRowFormat, since: 5, restore: "replace", isRecorded: true },
  bindingRules: { format: bindingRowFormat, since: 5, restore: "replace", isRecorded: true },
  tokenLinks: { format: linksRowFormat, since: 5, restore: "replace", isRecorded: true },
  datacenters: { format: datacenterRowFormat, since: 6, restore: "keep", isRecorded: false },
  queries: { format: queryRowFormat, since: 6, restore: "replace", isRecorded: false },
} as const satisfies Readonly<Record<string, TableDeclaration>>;

export type TableName = keyof typeof TABLES;
export type RowOf<Name extends TableName> = ReturnType<(typeof TABLES)[Name]["format"]["read"]>;

export const TABLE_NAMES: readonly TableName[] = Object.keys(TABLES).filter(
  (name): name is TableName => name in TABLES,
);

const NAMES_BY_SECTION: ReadonlyMap<number, TableName> = new Map(
  TABLE_NAMES.map((name) => [TABLES[name].format.section, name]),
);

/** The table with this number in a backup, if a restore takes its rows. */
export function replacedTable(section: number): TableName | undefined {
  const name = NAMES_BY_SECTION.get(section);
  return name !== undefined && TABLES[name].restore === "replace" ? name : undefined;
}

export function formatOf<Name extends TableName>(name: Name): StoredRowFormat<RowOf<Name>> {
  const tables: { readonly [Each in TableName]: TableDeclaration<RowOf<Each>> } = TABLES;
  return tables[name].format;
}

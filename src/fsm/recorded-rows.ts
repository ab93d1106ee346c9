import { ByteReader } from "../base/index.ts";
import { policyRowFormat, tokenRowFormat } from "./acl/acl-row.ts";
import { leaseRowFormat } from "./leases/lease-table.ts";
import { checkRowFormat } from "./registry/check-row.ts";
import { instanceRowFormat } from "./registry/instance-row.ts";
import { nodeRowFormat } from "./registry/node-row.ts";
import { settingsRowFormat } from "./settings/settings-row.ts";

/** Tables whose changes a `RowFollower` hears, besides that of the keys. */
const FORMATS = {
  policies: policyRowFormat,
  tokens: tokenRowFormat,
  settings: settingsRowFormat,
  nodes: nodeRowFormat,
  instances: instanceRowFormat,
  checks: checkRowFormat,
  leases: leaseRowFormat,
} as const;

export type RecordedTable = keyof typeof FORMATS;
export type RecordedRow<Name extends RecordedTable> = ReturnType<(typeof FORMATS)[Name]["read"]>;

/** Their numbers in snapshots. */
export const RECORDED_TABLES: Readonly<Record<RecordedTable, number>> = {
  policies: policyRowFormat.section,
  tokens: tokenRowFormat.section,
  settings: settingsRowFormat.section,
  nodes: nodeRowFormat.section,
  instances: instanceRowFormat.section,
  checks: checkRowFormat.section,
  leases: leaseRowFormat.section,
};

/** Readers of stored rows. */
export const readRecorded: { readonly [Name in RecordedTable]: (bytes: Uint8Array) => RecordedRow<Name> } = {
  policies: (bytes) => policyRowFormat.read(new ByteReader(bytes)),
  tokens: (bytes) => tokenRowFormat.read(new ByteReader(bytes)),
  settings: (bytes) => settingsRowFormat.read(new ByteReader(bytes)),
  nodes: (bytes) => nodeRowFormat.read(new ByteReader(bytes)),
  instances: (bytes) => instanceRowFormat.read(new ByteReader(bytes)),
  checks: (bytes) => checkRowFormat.read(new ByteReader(bytes)),
  leases: (bytes) => leaseRowFormat.read(new ByteReader(bytes)),
};

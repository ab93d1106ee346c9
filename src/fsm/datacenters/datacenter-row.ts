import { format } from "../../base/index.ts";
import { aclName } from "../acl/acl-row.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

const { flag, list, optional, record, text, u53 } = format;

export const LINK_LIMITS = { countMax: 64, addressesMax: 32, addressBytesMax: 300, caBytesMax: 32 * 1024 } as const;

/** How the other side's API is reached. */
export const routeFields = {
  /** Origins, such as `https://10.0.0.1:8888`. */
  addresses: list(text(LINK_LIMITS.addressBytesMax), LINK_LIMITS.addressesMax),
  /** PEM; empty: the system's CAs. */
  ca: text(LINK_LIMITS.caBytesMax),
};

export const invitationFields = {
  secretHash: text(64),
  /** Wall clock, ms since 1970. */
  expiresAt: u53,
};

export const storedLink = record({
  clusterId: text(64),
  ...routeFields,
  /** An operator gave them, so no poll replaces them. */
  hasFixedAddresses: flag,
  hasFixedCa: flag,
  /** Of the token that the other side has issued to this one. */
  secret: text(256),
  /** Of the token that this side has issued to the other one. */
  accessor: aclName,
});

const row = record({
  /** The last one. It stays after its use, so that a second attempt learns why it fails. */
  invitation: optional(record({ ...invitationFields, isUsed: flag })),
  link: optional(storedLink),
  /** Of the last invitation or linking. New addresses and CAs do not count. */
  modifyIndex: u53,
});

export type StoredLink = format.ValueOf<typeof storedLink>;
/** By the datacenter's name, in lower case. */
export type DatacenterRow = format.ValueOf<typeof row>;

export const datacenterRowFormat: StoredRowFormat<DatacenterRow> = { section: 51, name: "datacenters", ...row };

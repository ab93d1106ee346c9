import { format, type LogIndex } from "../../base/index.ts";
import { aclDetail } from "../acl/acl-detail.ts";
import { aclDescription } from "../acl/acl-row.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { invitationFields, routeFields, storedLink } from "./datacenter-row.ts";

const { record, text, u53 } = format;

const name = text(64);
/** The row's `modifyIndex`, from which the command follows; 0: there was no row. */
const seenAt = u53;

/** Type bytes 0xd8 to 0xdf belong to this domain, of cluster version 6. */
export const datacenterCommands = commandFormat({
  /** Replaces an earlier invitation. An existing link stays. */
  "datacenter-invite": [0xd8, { name, ...invitationFields }],
  /** Replaces the link and its token, and uses up the invitation. */
  "datacenter-link": [
    0xd9,
    {
      name,
      seenAt,
      link: storedLink,
      token: record({ secretHash: text(64), description: aclDescription, detail: aclDetail }),
    },
  ],
  /** Stores the addresses and CAs that a poll has found. */
  "datacenter-follow": [0xda, { name, seenAt, ...routeFields }],
  /** Deletes the link, its token and the invitation. */
  "datacenter-unlink": [0xdb, { name }],
});

export type DatacenterCommand<Kind = unknown> = CommandOf<typeof datacenterCommands, Kind>;

export type DatacenterResult =
  | { readonly kind: "datacenter-changed"; readonly modifyIndex: LogIndex }
  /** Nothing was changed: the row is not the one that was seen, or there is none. */
  | { readonly kind: "datacenter-moved" };

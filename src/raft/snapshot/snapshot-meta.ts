import { clusterIdFormat, epochFormat, format, logIndexFormat, termFormat } from "../../base/index.ts";
import { decodeMembership, encodeMembership } from "../membership/membership-codec.ts";
import type { Membership } from "../membership/membership.ts";
import { memberSeqsFormat } from "../faults/member-seq.ts";

const { oneOf, record, text, u32, u53, versioned } = format;

const membershipFormat: format.Format<Membership> = {
  write: (out, membership) => void out.bytes(encodeMembership(membership)),
  read: (from) => decodeMembership(from.bytes()),
};

const meta = record({
  id: text(),
  clusterId: clusterIdFormat,
  epoch: epochFormat,
  /** Last entry that the state contains. */
  index: logIndexFormat,
  term: termFormat,
  /** Chain value and cluster time at `index`. */
  chain: u32,
  time: u53,
  /** The membership in force AT `index`, and the index of the entry that made it. */
  membership: membershipFormat,
  membershipIndex: logIndexFormat,
  /** The transactions that each member had acknowledged, as far as the node knew that took the snapshot. */
  seqs: memberSeqsFormat,
  /** Compressed bytes and their SHA-256 in hex. */
  sizeBytes: u53,
  sha256: text(),
  /** The state's running hash at `index`, in hex, and the version of its definition. */
  stateHash: text(),
  hashVersion: u32,
  /** Version of the encoding. */
  format: u32,
  /** A received snapshot that the log does not reach is an unfinished install; a local one means lost log. */
  origin: oneOf(["local", "received"]),
});

/** The description of a snapshot. It has everything that the log needs to continue after it. */
export type SnapshotMeta = format.ValueOf<typeof meta>;

/** As stored in snapshots.db and sent before the first chunk. */
export const snapshotMetaFormat = versioned(1, "snapshot metadata", meta);

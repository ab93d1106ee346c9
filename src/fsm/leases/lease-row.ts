import { format, type ByteReader } from "../../base/index.ts";
import type { AclSubject } from "../authored.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

const { bytes, oneOf, optional, record, text, u53 } = format;

const owner = record({
  /** See `leaseOwnerOf`. */
  name: text(),
  /** The first key that the owner attached. It stays when the key goes. */
  firstKey: optional(bytes()),
});

const leaseKind = oneOf(["granted", "of-key", "owned"]);
const head = record({ ttlMs: u53, kind: leaseKind, endsAt: u53 });

export interface LeaseRow {
  readonly ttlMs: number;
  /** It was made with its only key. */
  readonly isOfKey: boolean;
  /** Cluster time at which it ends at the earliest, if nobody renews it. */
  readonly endsAt: number;
  /** Missing: it was granted without ACLs, or below cluster version 6. */
  readonly owner?: format.ValueOf<typeof owner>;
}

export const leaseRowFormat: StoredRowFormat<LeaseRow> = {
  section: 41,
  name: "leases",
  write: (out, row) => {
    const kind = row.owner === undefined ? (row.isOfKey ? "of-key" : "granted") : "owned";
    head.write(out, { ttlMs: row.ttlMs, kind, endsAt: row.endsAt });
    if (row.owner !== undefined) owner.write(out, row.owner);
  },
  read: (from) => {
    const { ttlMs, kind, endsAt } = head.read(from);
    const row = { ttlMs, isOfKey: kind === "of-key", endsAt };
    return kind === "owned" ? { ...row, owner: owner.read(from) } : row;
  },
};

/** Whether a client was granted this stored lease, which is the opposite of `isOfKey`. It does not decode the row. */
export function isGrantedLease(row: ByteReader): boolean {
  u53.read(row);
  return leaseKind.read(row) !== "of-key";
}

/** A token as the owner of a lease. All logins of a subject are one owner. No accessor or auth method has a space. */
export function leaseOwnerOf(accessor: string, subject: AclSubject | undefined): string {
  return subject === undefined || subject.name === "" ? accessor : `${subject.method} ${subject.name}`;
}

import { format } from "../../base/index.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

const { flag, record, u53 } = format;

const lease = record({
  ttlMs: u53,
  /** It was made with its only key. */
  isOfKey: flag,
  /** Cluster time at which it ends at the earliest, if nobody renews it. */
  endsAt: u53,
});

export type LeaseRow = format.ValueOf<typeof lease>;

export const leaseRowFormat: StoredRowFormat<LeaseRow> = { section: 41, name: "leases", ...lease };

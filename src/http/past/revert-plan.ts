import { EMPTY_BYTES, fromUtf8, isSameBytes, utf8, type LogIndex } from "../../base/index.ts";
import { leaseNumber, readRecorded, RECORDED_TABLES, type KvRow, type RecordedRow } from "../../fsm/index.ts";
import type { HttpDeps } from "../deps.ts";
import { historyOf } from "./moments.ts";
import type { PastRow } from "./past-row.ts";

/** Why a revert leaves a key as it is. */
export type SkipReason = "locked" | "leased" | "changed" | "erased";

/** How one key gets its old version back. */
export type RevertStep =
  | { readonly kind: "delete" }
  | { readonly kind: "set"; readonly row: KvRow }
  /** It had a TTL of its own, which starts again. */
  | { readonly kind: "set-with-ttl"; readonly row: KvRow; readonly ttlMs: number }
  /** It was attached to a lease that still exists. */
  | { readonly kind: "set-on-lease"; readonly row: KvRow; readonly lease: string };

export interface RevertedKey {
  readonly key: Uint8Array;
  /** The version at the index `to`. */
  readonly old: PastRow;
  readonly current: KvRow | undefined;
}

/** Decides how a key is reverted. A key that was to expire never becomes permanent, and no lock is brought back. */
export async function planRevert(
  deps: HttpDeps,
  { key, old, current }: RevertedKey,
  to: LogIndex,
): Promise<RevertStep | SkipReason> {
  if (old === undefined) return { kind: "delete" };
  if (old === "erased") return "erased";
  if (holderOf(old) !== "" && holderOf(old) !== holderOf(current)) return "locked";
  const { lease } = old;
  if (lease === undefined) return { kind: "set", row: old };
  const existing = deps.replica.fsm.leases.get(lease);
  const then = existing ?? (await leaseAt(deps, lease, to));
  if (then?.isOfKey === true) return { kind: "set-with-ttl", row: old, ttlMs: then.ttlMs };
  if (existing === undefined) return "leased";
  // The key of an etcd lock or election is named after its lease, which outlives the release of the lock.
  const isReleasedLock = current === undefined && fromUtf8(key).endsWith(`/${leaseNumber(lease).toString(16)}`);
  return isReleasedLock ? "locked" : { kind: "set-on-lease", row: old, lease };
}

/** Why a revert of many keys must not touch this one: it belongs to a client that is still running. */
export function presentHolder({ replica }: HttpDeps, { old, current }: RevertedKey): SkipReason | undefined {
  if (holderOf(current) !== "") return "locked";
  const lease = current?.lease;
  if (lease === undefined || (typeof old === "object" && old.lease === lease)) return undefined;
  return replica.fsm.leases.get(lease)?.isOfKey === true ? undefined : "leased";
}

function holderOf(row: KvRow | undefined): string {
  return row?.lock?.session ?? "";
}

/** A lease that has ended since the index. Undefined: not known, as 0.3.0 recorded no leases. */
async function leaseAt(deps: HttpDeps, id: string, at: LogIndex): Promise<RecordedRow<"leases"> | undefined> {
  const from = utf8(id);
  const query = { table: RECORDED_TABLES.leases, prefix: EMPTY_BYTES, from, limit: 1, behind: at };
  const [found] = (await historyOf(deps).rows({ ...query, until: deps.replica.fsm.stateIndex })).rows;
  return found?.row instanceof Uint8Array && isSameBytes(found.key, from) ? readRecorded.leases(found.row) : undefined;
}

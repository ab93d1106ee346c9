import { keyText, sourceHold, targetHold, utf8, type LogIndex } from "../../base/index.ts";
import { leaseNumber, readRecorded, RECORDED_TABLES, type KvRow } from "../../fsm/index.ts";
import type { Context, ServerContext } from "../context.ts";
import { isExcluded } from "./excluded.ts";
import { holderOf, keyStateOf } from "./past-holder.ts";
import type { PastRow } from "./past-row.ts";
import { historyOf } from "./point-in-time.ts";

/** Why a revert skips a key. */
export type SkipReason = "locked" | "leased" | "lock_record" | "changed" | "erased" | "dropped" | "excluded";

/** How one key is reverted. */
export type RevertStep =
  | { readonly kind: "delete" }
  | { readonly kind: "set"; readonly row: KvRow }
  /** It had a TTL of its own, which starts again. */
  | { readonly kind: "set-with-ttl"; readonly row: KvRow; readonly ttlMs: number }
  /** It was attached to a lease that still exists. */
  | { readonly kind: "set-on-lease"; readonly row: KvRow; readonly lease: string };

export interface RevertedKey {
  readonly key: Uint8Array;
  readonly old: PastRow;
  /** The TTL of the old version, if its lease has ended. */
  readonly ttlMs: number | undefined;
  /** Whether the old version was to end with its holder; undefined: not known. */
  readonly ephemeral: boolean | undefined;
  readonly current: KvRow | undefined;
}

export interface RevertSkip {
  readonly reason: SkipReason;
  /** For `locked`: a value that is data, or may be, was not brought back. */
  readonly hasData?: boolean;
}

/** Decides how a key under a prefix is reverted. `isLater`: its last change is not to be reverted. */
export function planBulkRevert(context: Context, one: RevertedKey, isLater: boolean): RevertStep | RevertSkip {
  const { old, current, ephemeral } = one;
  const was = typeof old === "object" ? { ...keyStateOf(old), ephemeral } : undefined;
  const [source, target] = [was && sourceHold(was), current && targetHold(keyStateOf(current), was)];
  if (target !== undefined) {
    // A lock that was taken later is the holder's change, and no failure.
    const isSameHold = was?.session !== undefined && was.session === holderOf(current);
    return { reason: target.reason, hasData: isSameHold && source === undefined && !isLater };
  }
  const reason = currentLease(context, one) ?? (isLater ? "changed" : undefined);
  if (reason !== undefined) return { reason };
  if (source !== undefined) return { reason: source.reason, hasData: source.isFailure };
  const step = planRevert(context, one);
  return typeof step === "string" ? { reason: step } : step;
}

/** Decides how a key is reverted. An expiring key never becomes permanent, and no lock is revived. */
export function planRevert(context: Context, one: RevertedKey): RevertStep | SkipReason {
  const { key, old, current, ttlMs, ephemeral } = one;
  // To delete only its new keys would leave the prefix in a state that it never had.
  if (isExcluded(context, key)) return "excluded";
  if (old === undefined) return { kind: "delete" };
  if (typeof old === "string") return old;
  const hasLostHolder = holderOf(old) !== undefined && holderOf(old) !== holderOf(current);
  if (hasLostHolder && sourceHold({ ...keyStateOf(old), ephemeral }) !== undefined) return "locked";
  const { lease } = old;
  if (lease === undefined) return { kind: "set", row: old };
  const existing = context.replica.fsm.leases.get(lease);
  const ownTtlMs = existing?.isOfKey === true ? existing.ttlMs : ttlMs;
  if (ownTtlMs !== undefined) return { kind: "set-with-ttl", row: old, ttlMs: ownTtlMs };
  if (existing === undefined) return "leased";
  // The key of an etcd lock or election is named after its lease, which outlives the release of the lock.
  const isReleasedLock = current === undefined && keyText(key).endsWith(`/${leaseNumber(lease).toString(16)}`);
  return isReleasedLock ? "locked" : { kind: "set-on-lease", row: old, lease };
}

/** Why a revert must skip this key: it belongs to a client that is still running. */
export function currentHolder(context: Context, one: RevertedKey): SkipReason | undefined {
  return holderOf(one.current) === undefined ? currentLease(context, one) : "locked";
}

/** Whether the key is on an etcd lease that its old version was not on. */
export function currentLease({ replica }: Context, { old, current }: RevertedKey): "leased" | undefined {
  const lease = current?.lease;
  if (lease === undefined || (typeof old === "object" && old.lease === lease)) return undefined;
  return replica.fsm.leases.get(lease)?.isOfKey === true ? undefined : "leased";
}

/**
 * The TTL of the version that a key had at an index. `until`: it was replaced by then. Undefined: it had none of its own,
 * or 0.3.0 wrote the history, which recorded no leases.
 */
export async function ttlOf(
  context: ServerContext,
  old: PastRow,
  at: LogIndex,
  until = context.replica.fsm.stateIndex,
): Promise<number | undefined> {
  if (typeof old !== "object" || old.lease === undefined) return undefined;
  const live = context.replica.fsm.leases.get(old.lease);
  if (live !== undefined) return live.isOfKey ? live.ttlMs : undefined;
  const query = { table: RECORDED_TABLES.leases, key: utf8(old.lease), afterIndex: at, limit: 1 };
  const [ended] = (await historyOf(context).changes({ ...query, until })).changes;
  const lease = ended?.before instanceof Uint8Array ? readRecorded.leases(ended.before) : undefined;
  return lease?.isOfKey === true ? lease.ttlMs : undefined;
}

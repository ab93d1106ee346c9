import { objectName, timelineName, type ObjectEnd, type ObjectName } from "../archive/layout.ts";
import { StoreError, type ObjectStore } from "../store/object-store.ts";
import type { ShipperOptions, TimelineReason } from "./options.ts";
import { judgeTail, listTail, newestSnapshot, newestTimeline } from "./tail.ts";
import type { Inherited } from "./timeline-writer.ts";

/** A timeline that this leader cannot continue, for a reason that its tail may not show. */
export interface Abandoned {
  readonly timeline: string;
  readonly reason: TimelineReason;
}

export type Opening =
  | ({ readonly kind: "continue"; readonly end: ObjectEnd } & Inherited)
  | {
      readonly kind: "begin";
      readonly timeline: string;
      readonly reason: TimelineReason;
      /** The time of day before the confirmation. */
      readonly askedAt: number;
      /** The timeline that it cannot continue. */
      readonly previous?: string;
    };

/**
 * Where a server's next upload belongs: the store is the cursor. It lists first and confirms its leadership then, so
 * every entry that an earlier leader has shipped is in its log. Undefined: `confirm` failed. @throws StoreError
 */
export async function findOpening(
  { source, store, clock, random }: Pick<ShipperOptions, "source" | "store" | "clock" | "random">,
  given: { readonly confirm: () => Promise<boolean>; readonly abandoned?: Abandoned | undefined },
  signal: AbortSignal,
): Promise<Opening | undefined> {
  const { clusterId, epoch } = source;
  const newest = await newestTimeline(store, clusterId, signal);
  const known = newest?.name === given.abandoned?.timeline ? given.abandoned?.reason : undefined;
  const isCandidate = newest?.epoch === epoch && known === undefined;
  const snapshot = newest === undefined ? undefined : await newestSnapshot(store, newest.name, signal);
  const tail = snapshot === undefined ? undefined : await listTail(store, snapshot, signal);
  const last = isCandidate ? tail?.segments.at(-1) : undefined;
  const isReadable = last === undefined || (await canDecrypt(store, last, signal));
  const askedAt = Math.floor(clock.wall());
  if (!(await given.confirm())) return undefined;
  const begin = (reason: TimelineReason): Opening => {
    // Also after the clock was set back, it must sort after the newest timeline, and not seem to overlap it.
    const endedAt = Math.max(snapshot?.time ?? 0, tail?.segments.at(-1)?.time ?? 0);
    const startedAt = Math.max(askedAt, endedAt, (newest?.startedAt ?? 0) + 1);
    const hex = Math.floor(random() * 2 ** 32).toString(16);
    const timeline = timelineName({ startedAt, clusterId, epoch, random: hex.padStart(8, "0") });
    return { kind: "begin", timeline, reason, askedAt, ...(newest && { previous: newest.name }) };
  };
  if (newest === undefined) return begin(given.abandoned?.reason ?? "first");
  if (!isCandidate || !isReadable || snapshot === undefined || tail === undefined) return begin(known ?? "unproven");
  const verdict = judgeTail(tail, source);
  if (verdict.kind !== "continues") return begin(verdict.kind);
  return { kind: "continue", end: verdict.end, snapshot, logBytes: tail.sizeBytes };
}

/** The log may have another key than the snapshot, which the leader reads back later. The first bytes show it. */
async function canDecrypt(store: ObjectStore, object: ObjectName, signal: AbortSignal): Promise<boolean> {
  const chunks = store.get(objectName(object), signal)[Symbol.asyncIterator]();
  try {
    await chunks.next();
    return true;
  } catch (cause) {
    if (cause instanceof StoreError && (cause.kind === "wrong-key" || cause.kind === "undecryptable")) return false;
    throw cause;
  } finally {
    await chunks.return?.();
  }
}

/** Why a drawn fault did not happen. None of them spares the product a fault that it promises to survive. */
export const SKIP_REASONS = [
  /** There is no leader, or the machine is down. */
  "no target",
  /** There is no entry to damage, no voter to spare, no transfer to cut. */
  "nothing to act on",
  /** The send, sync, role or scene that it waited for. */
  "its moment never came",
  "one of its kind is under way",
  /** The run has used up its losses of a quorum, each of which ends the cluster. */
  "leaves no quorum",
  /** The fault model says that Konsul cannot notice it. */
  "cannot be noticed",
  /** The faults or the cluster ended while it waited. */
  "too late",
] as const;

export type SkipReason = (typeof SKIP_REASONS)[number];

/** What became of a drawn fault. Every path through a fault must return one, so none is dropped silently. */
export type Fate = "executed" | SkipReason | { readonly afterMs: number; readonly next: () => Fate };

/** The fault goes on later, unless the faults have ended by then. */
export function later(afterMs: number, next: () => Fate): Fate {
  return { afterMs, next };
}

/** The fates of the faults of one or more runs. */
export interface FaultCounts {
  readonly drawn: number;
  readonly executed: number;
  readonly skipped: Readonly<Partial<Record<SkipReason, number>>>;
}

export const NO_FAULTS: FaultCounts = { drawn: 0, executed: 0, skipped: {} };

export function sumOf(a: FaultCounts, b: FaultCounts): FaultCounts {
  const skipped = { ...a.skipped };
  for (const reason of SKIP_REASONS) {
    const count = b.skipped[reason];
    if (count !== undefined) skipped[reason] = (skipped[reason] ?? 0) + count;
  }
  return { drawn: a.drawn + b.drawn, executed: a.executed + b.executed, skipped };
}

export function skippedCount({ skipped }: FaultCounts): number {
  return Object.values(skipped).reduce((sum, count) => sum + count, 0);
}

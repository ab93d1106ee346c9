import type { LogIndex, MemberKey, Term } from "../base/index.ts";
import type { Entry, EntryId } from "./entry.ts";
import type { RequestId } from "./event.ts";
import type { Membership } from "./membership/membership.ts";
import type { Message } from "./message.ts";
import type { SnapshotMeta } from "./snapshot/snapshot-meta.ts";

/** (term, vote) as ONE record. The vote names the pair. */
export interface HardState {
  readonly term: Term;
  readonly vote: MemberKey | undefined;
}

/**
 * Changes that must go to disk, in this order: `reset` or `truncateFrom`, `append`, `compactTo`, `hard`. All changes of
 * one turn go into ONE transaction, in the order of their tickets, so that append, truncate, append keeps its order.
 */
export interface Persist {
  readonly ticket: number;
  readonly hard?: HardState;
  /** Removes entries at and above this index. */
  readonly truncateFrom?: LogIndex;
  readonly append?: readonly Entry[];
  /** Removes entries at and below `index`; the store keeps this as its new base. */
  readonly compactTo?: EntryId & { readonly time: number };
  /** The whole log is discarded and starts behind this snapshot. */
  readonly reset?: SnapshotMeta;
}

/**
 * A message that may leave once the transaction with this ticket is on disk. The driver then drops replies to appends
 * of an earlier term, because their entries may have been truncated.
 */
export interface Outgoing {
  readonly message: Message;
  readonly after?: number;
}

/** Why a request was not done. `appended` is false: it surely did not happen. */
export type Refusal =
  | { readonly kind: "not-leader"; readonly leader: MemberKey | undefined }
  | { readonly kind: "overloaded" }
  | { readonly kind: "transfer-in-progress" }
  | { readonly kind: "stopping" }
  | { readonly kind: "disk-full" }
  /** The cluster does not have its expected voters yet. */
  | { readonly kind: "forming" }
  /** A membership change or transfer that the rules forbid now, with the reason in words. */
  | { readonly kind: "rejected"; readonly code: RejectionCode; readonly reason: string };

export type RejectionCode =
  | "change-in-progress"
  | "no-own-term-commit"
  | "would-lose-quorum"
  | "last-voter"
  | "unknown-member"
  | "already-member"
  | "address-in-use"
  | "not-caught-up"
  | "stale-expectation"
  | "in-use"
  | "unsupported-version"
  | "invalid-target"
  | "transfer-failed"
  | "joint";

export type RequestOutcome =
  /** A change is committed, or a transfer ended with another leader. */
  | { readonly kind: "ok" }
  | { readonly kind: "refused"; readonly refusal: Refusal }
  /** Leadership was lost after the entry was appended: it may or may not happen. */
  | { readonly kind: "unknown" }
  /** A read that must be asked again (leader changed, snapshot installed). */
  | { readonly kind: "retry" };

export type Role = "follower" | "pre-candidate" | "candidate" | "leader" | "learner" | "removed";

/**
 * Events of the core, none of which may be dropped. The driver must halt on `diverged` and `version-unknown`, fail the
 * proposals that are `truncated`, and follow `membership` and `role`. Metrics, logs, autopilot and the simulator read them too.
 */
export type Observation =
  | { readonly kind: "role"; readonly role: Role; readonly term: Term; readonly reason: string }
  | { readonly kind: "leader"; readonly leader: MemberKey | undefined; readonly term: Term }
  | {
      readonly kind: "membership";
      readonly membership: Membership;
      readonly index: LogIndex;
      readonly committed: boolean;
    }
  /** Own entries at and above `from` were removed for the leader's. */
  | { readonly kind: "truncated"; readonly from: LogIndex }
  | { readonly kind: "dropped"; readonly reason: string; readonly from: MemberKey }
  /** This pair must not vote, acknowledge or campaign any more: the driver stops it and says why. */
  | {
      readonly kind: "distrusted";
      readonly reason: "replaced" | "removed" | "rolled-back";
      readonly at: LogIndex;
    }
  /** Two live processes claim one pair, or no longer: an alarm. */
  | { readonly kind: "duplicate"; readonly key: MemberKey; readonly isPresent: boolean }
  /** The peer's log contradicts an entry of the same term or a committed one, or a term has two leaders: halt. */
  | { readonly kind: "diverged"; readonly index: LogIndex; readonly term: Term; readonly peer: MemberKey }
  /** The cluster was raised to a version that this program does not know: halt with data kept. */
  | { readonly kind: "version-unknown"; readonly version: number }
  /** A rare path was taken; the simulator counts these. */
  | { readonly kind: "mark"; readonly mark: string };

/**
 * The result of one step: data that tell the driver what to do. The order of the fields matters only where a comment
 * says so.
 */
export interface Effects {
  readonly persist: Persist | undefined;
  readonly send: readonly Outgoing[];
  /**
   * Entries up to here are committed. The driver applies them in order, but only those that are on this node's disk.
   */
  readonly commit: LogIndex;
  /** Proposals that were appended as one run of entries: the answer comes from applying them. */
  readonly accepted: readonly {
    readonly request: RequestId;
    readonly index: LogIndex;
    readonly count: number;
    readonly term: Term;
  }[];
  /** Reads that may be served as soon as `applied ≥ index`. */
  readonly reads: readonly { readonly request: RequestId; readonly index: LogIndex }[];
  readonly done: readonly { readonly request: RequestId; readonly outcome: RequestOutcome }[];
  /** Entries `[from, to)` are wanted in memory; answer with `entries-loaded`. */
  readonly load: { readonly from: LogIndex; readonly to: LogIndex } | undefined;
  /** Send the newest complete snapshot over its own connection; answer with `snapshot-sent`. */
  readonly sendSnapshot: readonly { readonly to: MemberKey; readonly session: number; readonly term: Term }[];
  /** Abandon these transfers. */
  readonly cancelSnapshot: readonly { readonly to: MemberKey; readonly session: number }[];
  /**
   * The log was reset to this snapshot (in `persist`): once that ticket is durable, restore the state machine from it.
   */
  readonly installSnapshot: SnapshotMeta | undefined;
  /** Absolute monotonic ms at which a tick is due; Infinity: none. */
  readonly nextWake: number;
  readonly observe: readonly Observation[];
}

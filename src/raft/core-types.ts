import type { BootId, ClusterId, Epoch, LogIndex, MemberKey, Term } from "../base/index.ts";
import type { Effects, HardState, Role } from "./effects.ts";
import type { Entry, EntryId } from "./entry.ts";
import type { RaftEvent } from "./event.ts";
import type { Membership } from "./membership/membership.ts";
import type { MemberSeq } from "./faults/member-seq.ts";
import type { RecoveredLog } from "./log/recovered-log.ts";
import type { SnapshotMeta } from "./snapshot/snapshot-meta.ts";

/** All times in ms. lease ≤ heartbeat ≤ election; none below 300 in production. */
export interface RaftTiming {
  /** The follower's election timer, random in [T, 2T); leaders send heartbeats every T/10. */
  readonly heartbeatTimeoutMs: number;
  /** The candidate's round, random in [T, 2T); also the disk watchdog and the deadline of a transfer. */
  readonly electionTimeoutMs: number;
  /** A leader that no voter quorum answered for this long steps down and falls silent. */
  readonly leaderLeaseTimeoutMs: number;
}

export interface RaftLimits {
  /** Unacknowledged appends per follower. */
  readonly inflightCountMax: number;
  readonly inflightBytesMax: number;
  /** Entries bytes in one append; one entry always fits. */
  readonly messageBytesMax: number;
  /** Bytes appended by this leader but not applied here: above it proposals are `overloaded`. */
  readonly unappliedBytesMax: number;
  /** Entries kept in memory for followers and applying. */
  readonly cacheBytesMax: number;
  /** Snapshots that are sent at once. */
  readonly snapshotSendsMax: number;
}

export interface CoreOptions {
  readonly self: MemberKey;
  readonly boot: BootId;
  readonly clusterId: ClusterId;
  readonly epoch: Epoch;
  readonly hard: HardState;
  readonly seq: number;
  readonly log: RecoveredLog;
  /** Newest complete snapshot; undefined: the log starts at 1. */
  readonly snapshot: SnapshotMeta | undefined;
  /** Index that the state machine has applied at start (the snapshot's, or 0). */
  readonly applied: LogIndex;
  /** Committed at least up to here: a hint that was stored lazily. */
  readonly commitHint: LogIndex;
  readonly timing: RaftTiming;
  readonly limits: RaftLimits;
  /** This pair knows from an earlier process that a committed change removed it. That is for good. */
  readonly isRemoved?: boolean;
  /** Highest command version this binary understands. */
  readonly commandVersion: number;
  /** A leader raises the cluster to this version before it accepts a command. Missing: it serves at any. */
  readonly clusterVersionMin?: number | undefined;
  /** [0, 1), seeded. */
  readonly random: () => number;
  readonly now: number;
}

export interface PeerStatus {
  readonly key: MemberKey;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly applied: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
  /** Monotonic ms of the send of the last round it answered; -Infinity: never. */
  readonly lastContact: number;
  readonly isConnected: boolean;
  /** A learner has shown that it keeps up with the log. */
  readonly isCaughtUp: boolean;
  /** The longest time that it has lately needed to store entries. */
  readonly storeMs: number;
  /** The average time that it needs to answer a heartbeat. */
  readonly responseMs: number;
  /**
   * Release and command version of the process that was connected last. Empty and 0: there was none since this process
   * started.
   */
  readonly version: string;
  readonly commandVersion: number;
}

export interface CoreStatus {
  readonly role: Role;
  readonly term: Term;
  readonly vote: MemberKey | undefined;
  readonly leader: MemberKey | undefined;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly firstIndex: LogIndex;
  readonly durableIndex: LogIndex;
  readonly snapshotIndex: LogIndex;
  readonly membership: Membership;
  readonly membershipIndex: LogIndex;
  readonly committedMembership: Membership;
  readonly committedMembershipIndex: LogIndex;
  /** Monotonic ms of the last accepted message of a leader, also while none is known; own `now` on the leader. */
  readonly leaderContact: number;
  /** The applied state has every write that was acknowledged before this time. On a leader it may lie ahead. */
  readonly currentAt: number;
  /**
   * Term of the entry at `applied`. If it is below `term`, more entries may be committed than this leader can know yet.
   * @see Raft §5.4.2
   */
  readonly appliedTerm: Term;
  readonly isTransferring: boolean;
  /** Pairs that two live processes claim, as this node sees it. */
  readonly duplicates: readonly MemberKey[];
  /** Members that this node knows to be rolled back, or that reported a failed disk. They do not count. */
  readonly distrusted: readonly MemberKey[];
  /** The cluster has never had its expected number of voters, so it accepts no writes. */
  readonly isForming: boolean;
  /** The other members, as the leader knows them. Empty on other nodes. */
  readonly peers: readonly PeerStatus[];
  /** Members without a connection to this node. */
  readonly unconnected: readonly MemberKey[];
}

/** The protocol as a pure function of (state, event). One instance a process start. */
export interface RaftCore {
  /** @throws InvariantViolation when a promise of the protocol is broken: the process must stop */
  step(event: RaftEvent): Effects;
  /** The same values as in the status, without the cost of copying all of it. */
  readonly term: Term;
  readonly leader: MemberKey | undefined;
  readonly isForming: boolean;
  /** The term that this node leads in; undefined: it does not lead. */
  readonly leadingTerm: Term | undefined;
  /** The number of members, without the cost of `status`. */
  readonly memberCount: number;
  /** The cluster time of an entry that is appended at this monotonic time; undefined: this node is not the leader. */
  clusterTimeAt(now: number): number | undefined;
  status(): CoreStatus;
  /**
   * Committed and locally durable entries from `from` on that are in memory, at most `bytesMax` (at least one);
   * `loading`: wait for `entries-loaded`.
   */
  committedEntries(from: LogIndex, bytesMax: number): readonly Entry[] | "loading";
  /** (term, chain, time) of an index in the log or at its base. */
  entryId(index: LogIndex): (EntryId & { readonly time: number }) | undefined;
  /** The membership at an applied index. A snapshot of that index contains it. */
  membershipAt(index: LogIndex): { readonly membership: Membership; readonly index: LogIndex };
  /** The transactions that each member has acknowledged, as far as this node knows. Snapshots contain them. */
  memberSeqs(): readonly MemberSeq[];
  /** All invariants, dear ones too. @throws InvariantViolation */
  check(): void;
}

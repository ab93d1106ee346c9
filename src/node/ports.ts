import type {
  BootId,
  ClusterId,
  Epoch,
  Incarnation,
  LogIndex,
  MemberKey,
  NodeId,
  Result,
  Steps,
} from "../base/index.ts";
import type { Entry, HardState, Member, Message, Persist, RecoveredLog, SnapshotMeta } from "../raft/index.ts";

/** The identity of a data folder. It is made with the folder and never reused. */
export interface Identity {
  readonly clusterId: ClusterId;
  readonly epoch: Epoch;
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  /** The key with which this member proves its identity to peers. */
  readonly peerSecret: string;
}

/**
 * Why a store failed. `full`: the transaction did not happen and nothing is damaged, so try again when there is space.
 * `untrusted`: the disk has lost or changed synced data. This process must stop voting and never retry.
 */
export type StorageFailure =
  | { readonly kind: "full"; readonly message: string }
  | { readonly kind: "untrusted"; readonly message: string };

/** A stored entry is damaged. If a snapshot contains it, no data is lost. */
export interface DamagedEntry {
  readonly kind: "damaged";
  readonly message: string;
}

/** The content of the log store when it was opened. */
export interface StoredState extends RecoveredLog {
  readonly identity: Identity | undefined;
  readonly hard: HardState;
  /** Number of transactions so far. A lower number at a later start proves that the disk has lost some. */
  readonly seq: number;
  readonly commitHint: LogIndex;
}

export interface PersistReceipt {
  readonly seq: number;
  readonly durationMs: number;
}

/**
 * Log, hard state and identity. Callbacks come later, never inside the call; one `persist` is in flight at a time.
 * Every implementation passes `test/contracts/log-store.ts`.
 */
export interface LogStore {
  /** The list of entries in it is freed with the first transaction. */
  readonly initial: StoredState;
  /**
   * Writes all operations in order in ONE transaction with one fsync. After a failure other than `full` the store
   * accepts no more writes.
   */
  persist(
    operations: readonly Persist[],
    commitHint: LogIndex,
    done: (result: Result<PersistReceipt, StorageFailure>) => void,
  ): void;
  /**
   * Reads the entries `[from, to)`, at most `bytesMax` but at least one. The result ends before the first missing or
   * damaged entry. `damaged`: the first one is damaged.
   */
  read(
    range: { readonly from: LogIndex; readonly to: LogIndex; readonly bytesMax: number },
    done: (result: Result<readonly Entry[], StorageFailure | DamagedEntry>) => void,
  ): void;
  /** Stores the identity and the first log of a new cluster in one transaction; only on a pristine store. */
  bootstrap(
    identity: Identity,
    first: { readonly hard: HardState; readonly entries: readonly Entry[] },
    done: (result: Result<PersistReceipt, StorageFailure>) => void,
  ): void;
  /** Bytes on disk, for metrics. */
  sizeBytes(): number;
  /** Waits for the running transaction and closes the files. */
  close(done: () => void): void;
}

/** The state at one index, produced in slices. Later entries do not change it. */
export interface FrozenState {
  /** The next part of the encoded state, about `bytesMax` long, in a buffer that the caller owns; undefined at the end. */
  next(bytesMax: number): Uint8Array | undefined;
  /** The hash over the logical rows that were handed out so far; complete at the end. */
  readonly stateHash: string;
  readonly hashVersion: number;
  readonly format: number;
  release(): void;
}

/** Everything of a snapshot's meta that the node knows before the bytes are written. */
export type SnapshotDraft = Omit<SnapshotMeta, "sizeBytes" | "sha256">;

export interface SnapshotWriter {
  /** Uncompressed bytes of the encoded state, in order. `ready` frees this part, and asks for the next. */
  write(part: Uint8Array, ready: (failure: StorageFailure | undefined) => void): void;
  /**
   * Makes it durable, reads it back and checks it; only then it is complete. Older than the last two (and not pinned)
   * go.
   */
  complete(draft: SnapshotDraft, done: (result: Result<SnapshotMeta, StorageFailure>) => void): void;
  abort(): void;
}

/** Complete snapshots, newest last. Every implementation passes `test/contracts/snapshot-store.ts`. */
export interface SnapshotStore {
  /** Complete and, as far as was checked, undamaged snapshots, oldest first. */
  list(): readonly SnapshotMeta[];
  create(): SnapshotWriter;
  /** Stored (compressed) bytes for a transfer; pins the snapshot until `close`. */
  openStored(id: string): {
    readonly meta: SnapshotMeta;
    read(
      offset: number,
      sizeMax: number,
      done: (result: Result<Uint8Array, StorageFailure | { readonly kind: "damaged" }>) => void,
    ): void;
    close(): void;
  };
  /** Number of bytes of this snapshot that are stored already. A transfer resumes there. */
  received(meta: SnapshotMeta): number;
  /** Stored (compressed) bytes from the leader, in order; at the end the checksum decides. */
  receive(
    meta: SnapshotMeta,
    chunk: { readonly offset: number; readonly bytes: Uint8Array; readonly isLast: boolean },
    done: (
      result: Result<
        { readonly nextOffset: number; readonly isComplete: boolean },
        StorageFailure | { readonly kind: "damaged" }
      >,
    ) => void,
  ): void;
  /**
   * Decodes the parts of the state. The checksum is verified before the first part is handed out. The load stops
   * without `done` at damage, or if `part` throws.
   */
  load(
    id: string,
    part: (bytes: Uint8Array) => void,
    done: (result: Result<undefined, StorageFailure | { readonly kind: "damaged" }>) => void,
  ): void;
  /**
   * Deletes an older snapshot for its space, after the newest was read and found whole. False: no snapshot can be
   * spared.
   */
  makeRoom(done: (isMade: boolean) => void): void;
  close(done: () => void): void;
}

/** The result of an entry for the waiting caller. The node does not look into it. */
export type ApplyResult = unknown;

/** The replicated state machine. Synchronous and deterministic: same log, same state, byte for byte. */
export interface StateMachine {
  /**
   * Applies one committed entry (all kinds; only commands change rows). @throws when the entry cannot be decoded: the
   * node stops
   */
  apply(entry: Entry): ApplyResult;
  readonly appliedIndex: LogIndex;
  /** All tables and metadata of this very index. */
  freeze(): FrozenState;
  /** Forgets everything; then parts in order; then the steps of the end, which checks completeness. */
  restoreStart(): void;
  restorePart(bytes: Uint8Array): void;
  restoreSteps(meta: {
    readonly index: LogIndex;
    readonly time: number;
    readonly stateHash: string;
    readonly hashVersion: number;
  }): Steps;
  /** Running hash of the logical rows, in hex. */
  stateHash(): string;
  /** Bytes of the state that only wait to replace the rest of it. */
  stagedBytes(): number;
  /** About how much memory the state takes. */
  stateBytes?(): number;
  /** Counts the work of all entries that this process has applied, apart from copying their bytes. */
  replaySteps?(): number;
}

/** A snapshot on its way to a follower. */
export interface OutgoingSnapshot {
  readonly to: MemberKey;
  readonly session: number;
  readonly term: number;
  readonly meta: SnapshotMeta;
  readonly read: (offset: number, sizeMax: number, done: (bytes: Uint8Array | undefined) => void) => void;
  readonly done: (ok: boolean) => void;
}

export interface IncomingChunk {
  readonly from: MemberKey;
  readonly term: number;
  readonly session: number;
  readonly meta: SnapshotMeta;
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** The transport's events for the node. They never arrive during a call of the transport. */
export interface TransportReceiver {
  onMessage(message: Message): void;
  onHello(hello: {
    readonly key: MemberKey;
    readonly boot: BootId;
    readonly seq: number;
    readonly version: string;
    readonly commandVersion: number;
  }): void;
  onPeerDown(peer: { readonly key: MemberKey; readonly boot: BootId }): void;
  onPeerGone(peer: { readonly key: MemberKey; readonly boot: BootId }): void;
  onDuplicateMember(key: MemberKey, isPresent: boolean): void;
  /** `resume` says from which offset the sender should go on; undefined: give up. */
  onSnapshotChunk(chunk: IncomingChunk, resume: (nextOffset: number | undefined) => void): void;
}

/** Peers. Messages may be lost, doubled and reordered, but queues are bounded. */
export interface Transport {
  start(receiver: TransportReceiver): void;
  /** Queued, bounded, coalesced; never blocks and never throws. */
  send(messages: readonly Message[]): void;
  sendSnapshot(snapshot: OutgoingSnapshot): void;
  cancelSnapshot(to: MemberKey, session: number): void;
  /** Sets the members to stay connected with. Called at every change of the membership. */
  setMembers(members: readonly Member[]): void;
  stop(done: () => void): void;
}

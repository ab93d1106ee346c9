import type { LogIndex, Steps } from "../base/index.ts";
import type { AclQueries } from "./acl/acl-queries.ts";
import type { DatacenterQueries } from "./datacenters/datacenters.ts";
import type { EtcdResult, EtcdTxn } from "./etcd/etcd-txn-command.ts";
import type { Events } from "./events/events.ts";
import type { Changes } from "./feed/change-feed.ts";
import type { FsmResult } from "./fsm-result.ts";
import type { GrowthListener } from "./growth.ts";
import type { KvQueries, KvScope } from "./kv/kv-queries.ts";
import type { RegistryScope } from "./registry/marks.ts";
import type { CopiedRows } from "./state/copied-row.ts";
import type { LeaseQueries } from "./leases/lease-table.ts";
import type { PreparedQueries } from "./prepared/prepared-queries.ts";
import type { RegistryQueries } from "./registry/registry-queries.ts";
import type { RestoreProgress } from "./restore/restore-command.ts";
import type { ServiceQueries } from "./services/service-queries.ts";
import type { SessionQueries } from "./sessions/session-queries.ts";
import type { Erasure } from "./settings/erasures.ts";
import type { SettingsRow } from "./settings/settings-row.ts";
import type { FrozenState } from "./snapshot/freeze-state.ts";
import type { RestoreClaim } from "./snapshot/restore-state.ts";
import type { RowFollower } from "./state/row-follower.ts";
import type { TableFactory } from "./state/state-table.ts";
import type { Txn, TxnResult } from "./txn/txn-command.ts";

/** The part of a log entry that the state machine needs; a log entry of the core is one. */
export interface FsmEntry {
  readonly index: LogIndex;
  readonly kind: "noop" | "command" | "membership" | "check";
  readonly time: number;
  readonly data: Uint8Array;
}

/** The changes that are kept for watches, unless the options say otherwise. */
export const WATCH_WINDOW = { changes: 100_000, bytes: 64 * 1024 * 1024 } as const;

export interface KonsulFsmOptions {
  readonly tables?: TableFactory;
  /** Changes that watchers can resume from. */
  readonly watchWindow?: number;
  /** The most bytes of keys and values that these changes may keep in memory. */
  readonly watchWindowBytes?: number;
  /** All services stand on this node. Otherwise one of the native API stands on a node that is named like its address. */
  readonly onlyNode?: string;
  /** The limit of each cache of joined rows, until a restore. */
  readonly joinBytesMax?: number;
}

/** The replicated state: satisfies the port `StateMachine` of the node, and answers reads. */
export interface KonsulFsm {
  /** @throws UndecodableCommand, before anything was changed */
  apply(entry: FsmEntry): FsmResult;
  /** Applies an empty entry at this later index, as if all entries before it were empty, too. In constant time. */
  skipTo(index: LogIndex): void;
  /**
   * Takes over rows of a server's state, instead of entries: this state is a copy. It holds the registry, and what
   * `AclQueries.rowsFor` gives.
   */
  takeRows(copied: CopiedRows): void;
  readonly appliedIndex: LogIndex;
  /**
   * The applied index as clients see it, and as rows hold it. A restore lifts it above everything that a client can
   * know from before, which the log cannot do.
   */
  readonly stateIndex: LogIndex;
  /** The log index of the entry after which `stateIndex` is this one, or 1. */
  logIndexOf(stateIndex: LogIndex): LogIndex;
  /** Called after a backup took the place of the state, by an entry of the log. */
  onRestored(listener: () => void): void;
  /** Tells whoever keeps a history what each entry changes. At most one follows. */
  follow(follower: RowFollower): void;
  /** Cluster time in ms of the last applied entry. */
  readonly appliedTime: number;
  /** A cluster time as ms since 1970; undefined: no leader has written the time of day yet. */
  dateOf(time: number): number | undefined;
  /** The index of the write to a key that had this idempotency key; undefined: there was none. */
  writeIndexOf(onceKey: string): LogIndex | undefined;
  hasResultOf(onceKey: string): boolean;
  freeze(): FrozenState;
  /**
   * The same for a reader who may stall. With `editDetail`, the details of tokens are as it returns them, and what a
   * running restore has staged is left out, because that has details too.
   */
  freezeForBackup(editDetail?: (accessor: string, detail: string) => string): FrozenState;
  /** Frees what those states hold: their `next` throws `BackupCancelled`. Returns how many were being read. */
  cancelBackups(): number;
  /**
   * Forgets everything: an empty state at index 0. From the first part until `restoreEnd` returned, nothing may be
   * applied, frozen or read.
   */
  restoreStart(): void;
  /** @throws RestoreFailed */
  restorePart(bytes: Uint8Array): void;
  /** @throws RestoreFailed */
  restoreEnd(claim: RestoreClaim): void;
  /** As `restoreEnd`, in steps. @throws RestoreFailed in one of them */
  restoreSteps(claim: RestoreClaim): Steps;
  stateHash(): string;
  /** About how much memory the rows take. The same on every node with the same state. */
  stateBytes(): number;
  /** The tables that make up that size. */
  tableSizes(): readonly { readonly name: string; readonly sizeBytes: number }[];
  /** Calls back after each command, except a restore, with its change of that size. An idempotency result that expires is credited to its token. */
  onGrowth(listener: GrowthListener): void;
  /** The same of the rows that a restore has brought in so far, which are not part of the state before its end. */
  stagedBytes(): number;
  /** How many entries and operations of transactions this process has applied, and how many rows it has changed. */
  replaySteps(): number;
  /** Keys of the key-value store. */
  keyCount(): number;
  /** Undefined: no backup is being brought in. */
  restoreProgress(): RestoreProgress | undefined;
  readonly kv: KvQueries;
  /** Instances as the native API has them. */
  readonly services: ServiceQueries;
  /** Nodes, instances and checks. */
  readonly registry: RegistryQueries;
  readonly sessions: SessionQueries;
  readonly leases: LeaseQueries;
  readonly acl: AclQueries;
  readonly datacenters: DatacenterQueries;
  /** The last events, the oldest first. */
  readonly events: Pick<Events, "list" | "onEvent">;
  readonly queries: Pick<PreparedQueries, "get" | "resolve" | "list" | "onChange">;
  /** Runs a transaction that only reads. */
  readOnlyTxn(txn: Txn): TxnResult;
  readOnlyTxn(txn: EtcdTxn): EtcdResult;
  /** JSON of a group of settings that all nodes share; undefined: it was never set. */
  settings(name: string): string | undefined;
  settingsRow(name: string): SettingsRow | undefined;
  /** The last erasures of past values, oldest first. */
  erasures(): readonly Erasure[];
  /** As `KvQueries.hasChangedSince`, for any table. */
  hasChangedSince(scope: StateScope, index: LogIndex): boolean;
  /** Index of the last change in the scope, deletions included. A waiting read compares it. It is never 0. */
  indexOf(scope: MarkedScope): LogIndex;
  /** The same for all keys. */
  readonly keysChangedAt: LogIndex;
  /** The same for all keys with this prefix, in small steps. Changes after the call do not count. */
  indexUnder(prefix: Uint8Array): Generator<undefined, LogIndex>;
  readonly changes: Changes;
}

/**
 * The part of the state that a waiting read covers: keys, a part of the registry (see `registryScope`), all sessions,
 * all events, all prepared queries, or all of access control.
 */
export type StateScope = KvScope | RegistryScope | { readonly all: "sessions" | "events" | "acl" | "queries" };

/** The state knows when each of them changed last. Only for the keys with a prefix it must look at all of them. */
export type MarkedScope = Exclude<StateScope, { readonly prefix: Uint8Array }>;

import type { Clock } from "../base/index.ts";
import type { KonsulFsm, Writer } from "../fsm/index.ts";
import type { RaftNode } from "../node/index.ts";
import type { Tracing } from "../telemetry/index.ts";
import type { CallMember } from "./writes/forward-writes.ts";

export interface ReplicaLimits {
  readonly requestTimeoutMs: number;
  readonly waitMsMax: number;
  readonly watchersMax: number;
  /** 0 or missing: the default. */
  readonly etcdWatchesMax?: number;
  readonly stateBytesMax: number;
  /** The size of pending writes; missing: no limit. */
  readonly inflightBytesMax?: number;
}

export interface ReplicaMemory {
  /** Live data nearly fills this process's limit, so it takes no more. */
  readonly isShort: boolean;
  /** The process is near its limit, if only for a moment. */
  readonly isNearlyFull: boolean;
  /** Calls `drop` when reads must let go of an earlier state. Returns a function that removes the listener. */
  readonly onPressure: (drop: () => void) => () => void;
}

export interface ReplicaOptions {
  readonly node: RaftNode;
  readonly fsm: KonsulFsm;
  readonly clock: Clock;
  readonly limits: ReplicaLimits;
  /** The total up to which the shares of applications may exceed `watchersMax`. Missing: twice that limit. */
  readonly roomForWatches?: () => number;
  /** Identifies the history that indexes belong to: indexes of different lineages cannot be compared. */
  readonly lineage?: string;
  /** The age that the state may reach between two heartbeats when nothing is wrong. */
  readonly normalAgeMs?: number;
  /** The configuration makes a new cluster wait for its backup. */
  readonly expectsRestore?: boolean;
  /** Missing if all data is in memory. */
  readonly disk?: {
    /** There is no space for any entry of the log. */
    readonly isOut: () => boolean;
    /** This node has no space for more data. */
    readonly isFull: () => boolean;
    /** No majority of the voters has space for more data. */
    readonly isQuorumFull: () => boolean;
    /** See `Replica.votersWithoutSpace`. */
    readonly votersWithout: (bytes: number) => Promise<readonly string[]>;
  };
  /** Undefined: no known token is the writer. Missing without ACLs, where applications cannot be told apart. */
  readonly applicationOf?:
    | ((writer: Writer) => { readonly key: string; readonly name: string } | undefined)
    | undefined;
  /** Missing: there is always enough. */
  readonly memory?: ReplicaMemory;
  /** Missing if this node runs alone, without a peer port. */
  readonly callMember?: CallMember;
  /** Missing while tracing is off. */
  readonly tracing?: Tracing;
}

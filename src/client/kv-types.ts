import type { CallOptions, Duration, PointInTime, ReadOptions, Value } from "./arguments.ts";
import type { Entry } from "./entry.ts";

export interface GetOptions extends ReadOptions {
  /** Read the past. Fails with the code `forgotten` if the history does not reach back that far. */
  readonly at?: PointInTime | undefined;
}

export interface ListOptions extends GetOptions {
  /** Only keys that start with this text. An empty prefix means all keys. */
  readonly prefix: string;
  /** At most so many keys. Default: all. */
  readonly limit?: number | undefined;
}

export interface DeleteOptions extends CallOptions {
  /**
   * Compare-and-set: write only if the key's `modifyIndex` is this, or with 0 only if the key does not exist. Otherwise
   * the call fails with the code `cas_conflict`. An explicit `undefined` is a `TypeError`.
   */
  readonly cas?: number;
}

export interface PutOptions extends DeleteOptions {
  /** Delete the key after this time, from 1 s on. A later write replaces or removes the TTL. */
  readonly ttl?: Duration | undefined;
}

export interface UpdateOptions extends CallOptions {
  /** Default: the TTL that the key has, which starts again. */
  readonly ttl?: Duration | undefined;
}

export interface WriteResult {
  /** The index of the write, which is the new `modifyIndex` of the keys that it set. */
  readonly modifyIndex: number;
}

/** A step of a transaction. `get` fails it if the key is missing; `check-index` unless `modifyIndex` is `index` (0: missing). */
export type Operation =
  | { readonly op: "set"; readonly key: string; readonly value: Value }
  | { readonly op: "delete" | "get"; readonly key: string }
  | { readonly op: "check-index"; readonly key: string; readonly index: number };

export interface TransactionResult extends WriteResult {
  /** What the `get` operations read, in their order. */
  readonly entries: readonly Entry[];
}

export interface WatchOptions {
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
}

export interface StateWatchOptions extends WatchOptions {
  /** Begin with one server's local state, which may be outdated. By default, the first state waits for a quorum. */
  readonly stale?: boolean | undefined;
}

export interface KeyWatchOptions extends StateWatchOptions {
  readonly key: string;
}

export interface PrefixWatchOptions extends StateWatchOptions {
  readonly prefix: string;
}

export type ChangesOptions = (KeyWatchOptions | PrefixWatchOptions) & {
  /** Resume after the change with this `id`. Default: begin when the iteration has connected. */
  readonly after?: string | undefined;
};

/** `reset` means that changes were missed, after a restore or a long absence: read the keys again. */
export type Change =
  | { readonly type: "put"; readonly id: string; readonly key: string; readonly entry: Entry }
  | { readonly type: "delete"; readonly id: string; readonly key: string; readonly modifyIndex: number }
  | { readonly type: "reset"; readonly id: string };

/** `state` has all entries by key, and replaces whatever came before it. */
export type StateOrChange =
  | { readonly type: "state"; readonly id: string; readonly entries: Map<string, Entry> }
  | Exclude<Change, { readonly type: "reset" }>;

export interface HistoryOptions extends ReadOptions {
  /** At most so many versions, up to 1000. Default: 20. */
  readonly limit?: number | undefined;
}

export interface Version {
  readonly kind: "set" | "delete" | "lock" | "unlock";
  /** The index of the change. Pass it as `to` to revert to this version. */
  readonly modifyIndex: number;
  /** Undefined after a delete, and if the value was erased or dropped. */
  readonly entry: Entry | undefined;
  /** Undefined if the exact time is not known. */
  readonly time: Date | undefined;
  /** The accessor ID of the token that made the change. */
  readonly by: string | undefined;
  /** The auth method and the person or workload, if a login made that token. */
  readonly subject?: { readonly method: string; readonly name: string } | undefined;
}

export interface History {
  /** Newest first. */
  readonly versions: readonly Version[];
  /** The limit left out older versions. */
  readonly more: boolean;
  /** False if the key may have had versions before the retained history begins. */
  readonly complete: boolean;
}

export interface RevertOptions extends CallOptions {
  readonly to: PointInTime;
  /** Only report what would change. */
  readonly dryRun?: boolean | undefined;
}

export interface RevertResult {
  /** The index that `to` was understood as. */
  readonly to: number;
  readonly created: number;
  readonly changed: number;
  readonly deleted: number;
  /** Keys under a prefix that were left as they are, with the reason: `locked`, `leased`, `changed`, `erased`, `dropped` or `excluded`. */
  readonly skipped: readonly { readonly key: string; readonly reason: string }[];
}

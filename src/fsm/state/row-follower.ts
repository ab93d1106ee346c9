import type { ByteReader, LogIndex, Steps } from "../../base/index.ts";
import type { AclSubject } from "../authored.ts";

export interface FollowedEntry {
  readonly index: LogIndex;
  /** In ms. */
  readonly clusterTime: number;
  /** A new leader's first entry. Cluster time stood still for an unknown time before it. */
  readonly isTermStart: boolean;
  /** What the entry sets the `TIME_OF_DAY` setting to; undefined: it is another entry. */
  readonly timeOfDay: number | undefined;
  /** The accessor id of the token with which it was written; empty: none. */
  readonly by: string;
  /** Undefined: no login made that token. */
  readonly subject: AclSubject | undefined;
}

/** Hears what each entry changes in the tables that people write to, while the entry is applied. */
export interface RowFollower {
  /** An entry begins. The rows that follow belong to it. */
  entry(entry: FollowedEntry): void;
  /**
   * A row changes. `before` and `after` are its stored bytes, valid during the call; undefined: there is none. `table` is
   * the number of the table in snapshots.
   */
  row(table: number, key: Uint8Array, before: ByteReader | undefined, after: Uint8Array | undefined): void;
  /** The present entry takes back all that it changed so far. */
  takeBack(): void;
  /**
   * The present entry replaced the whole state by a backup, and this is its index now. The steps tell each difference.
   * They may run later, between other entries.
   */
  replaced(index: LogIndex, differences: (tell: RowFollower["row"]) => Steps): void;
  /** The entry is applied. */
  applied(index: LogIndex): void;
  /** A snapshot replaced the state, which is that of this index now, with this `TIME_OF_DAY` setting. */
  installed(index: LogIndex, timeOfDay: number | undefined): void;
}

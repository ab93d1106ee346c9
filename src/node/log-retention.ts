import type { SnapshotMeta } from "../raft/index.ts";
import type { Driver } from "./driver.ts";
import type { LogGrowth } from "./log-growth.ts";
import { LogTrimmer } from "./log-trimmer.ts";
import type { SnapshotPolicy } from "./options.ts";
import type { SnapshotStore } from "./ports.ts";

/** Approximate number of bytes of log that one transaction removes. */
const TRIM_STEP_BYTES = 1024 * 1024;

export interface LogRetentionOptions {
  readonly driver: Driver;
  readonly snapshots: SnapshotStore;
  readonly policy: SnapshotPolicy;
  readonly growth: LogGrowth;
}

/**
 * Decides how much of the log to remove, and lets `LogTrimmer` remove it. The log is never trimmed beyond the oldest
 * stored snapshot, so that this one can replace a damaged newer one.
 */
export class LogRetention {
  readonly #options: LogRetentionOptions;
  readonly #trimmer: LogTrimmer;
  #isStopped = false;

  constructor(options: LogRetentionOptions) {
    this.#options = options;
    this.#trimmer = new LogTrimmer(options.driver, options.snapshots);
  }

  stop(): void {
    this.#isStopped = true;
    this.#trimmer.stop();
  }

  /**
   * Trims the log after a new snapshot. It keeps the trailing entries, so that a slightly late follower needs no
   * snapshot.
   */
  trim(meta: SnapshotMeta): void {
    const { driver, growth, policy, snapshots } = this.#options;
    if (driver.isDiskFull) return this.trimForRoom();
    const oldest = snapshots.list()[0];
    const { firstIndex, lastIndex } = driver.core.status();
    const stepEntries = Math.floor(TRIM_STEP_BYTES / growth.entryBytes);
    const trailing = Math.max(lastIndex - policy.trailingEntries, growth.indexBefore(policy.trailingBytes));
    const compactTo = Math.max(0, Math.min(oldest?.index ?? 0, trailing));
    const wanted = { meta, compactTo, stepEntries: Math.max(1, Math.min(policy.trimStepEntries, stepEntries)) };
    this.#trimmer.trim(wanted, firstIndex - 1);
  }

  /**
   * Frees space on a full disk: trims the log up to the oldest snapshot in one step, without keeping trailing entries.
   * If the log already begins there, the store deletes that snapshot, so that the log can be trimmed up to the next
   * one.
   */
  trimForRoom(): void {
    const { driver, snapshots } = this.#options;
    const base = driver.core.status().firstIndex - 1;
    const [oldest] = snapshots.list();
    const newest = snapshots.list().at(-1);
    if (oldest === undefined || newest === undefined || this.#isStopped) return;
    if (oldest.index > base) {
      this.#trimmer.trim({ meta: newest, compactTo: oldest.index, stepEntries: Infinity }, base);
      return;
    }
    snapshots.makeRoom((isMade) => {
      if (isMade) this.trimForRoom();
    });
  }
}

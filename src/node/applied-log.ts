import type { LogIndex } from "../base/index.ts";
import type { Entry, EntryPoint } from "../raft/index.ts";
import type { LogStore } from "./ports.ts";
import type { Turn } from "./turn.ts";

/** The entries that a node has applied. They are committed, so they are the same on all members, and never change. */
export interface AppliedLog {
  /** Undefined: the entry is not applied yet, or was compacted. The last compacted entry is still known. */
  pointAt(index: LogIndex): EntryPoint | undefined;
  /**
   * The applied entries of `[from, to)`, at most `bytesMax` but at least one. None: the first is not applied, compacted
   * or unreadable, or the node does not run. A reader never holds back compaction.
   */
  read(
    range: { readonly from: LogIndex; readonly to: LogIndex; readonly bytesMax: number },
    done: (entries: readonly Entry[]) => void,
  ): void;
  /** The total size of the entries that this process has applied. */
  bytes(): number;
}

export function appliedLogOf(turn: Turn, log: Pick<LogStore, "read">, isRunning: () => boolean): AppliedLog {
  return {
    pointAt: (index) => (index <= turn.applied && !turn.isInstalling ? turn.core.entryId(index) : undefined),
    read: ({ from, to, bytesMax }, done) => {
      if (!isRunning() || from > turn.applied) return turn.clock.defer(() => done([]));
      // If `from` was compacted, the store begins at its first entry.
      log.read({ from, to: Math.min(to, turn.applied + 1), bytesMax }, (result) =>
        done(result.ok && result.value[0]?.index === from ? result.value : []),
      );
    },
    bytes: () => turn.appliedBytes,
  };
}

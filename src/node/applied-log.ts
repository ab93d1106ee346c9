import type { AppliedLog } from "./node-types.ts";
import type { LogStore } from "./ports.ts";
import type { Turn } from "./turn.ts";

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

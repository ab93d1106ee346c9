import { RECOVER_STEPS } from "../../../app/index.ts";
import { messageOf } from "../../../base/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import { markFolder, type FolderMark } from "../../../storage/index.ts";
import type { StartOptions } from "../../start-options.ts";

/** The reason for which a node distrusts a directory that passes its own checks. */
export const ROLLED_BACK =
  "the other members have seen a later state of this data directory: it was rolled back to an older one";

export const ROLLED_BACK_ADVICE = `if the other servers have no quorum without this one, ${RECOVER_STEPS}`;

export const DIVERGED_RUNBOOK = '"Diverged histories" in docs/reference/recovery.md';

type Marking = Pick<StartOptions, "config" | "isDev" | "logger">;

/**
 * Marks the data directory when the node stops for a reason that the next process might not find again. A copy that has
 * written enough would pass for the original, and entries that are no longer known to be committed would be overwritten.
 */
export function markOnFailure(options: Marking, node: RaftNode): void {
  node.observe({
    onCondition: (condition) => {
      if (condition.kind === "untrusted" && condition.reason === ROLLED_BACK)
        markDirectory(options, { kind: "rolled-back", reason: ROLLED_BACK });
      if (condition.kind === "halted" && condition.isDiverged === true)
        markDirectory(options, { kind: "diverged", reason: condition.reason });
    },
  });
}

export function markDirectory({ config, isDev, logger }: Marking, mark: FolderMark): void {
  try {
    if (!isDev) markFolder({ dataDir: config.dataDir, raftDir: config.raft.dataDir }, mark);
  } catch (cause) {
    logger.error("Cannot mark the data directory as unusable: do not start this node with it again", {
      mark: mark.kind,
      reason: messageOf(cause),
    });
  }
}

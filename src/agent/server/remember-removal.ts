import { messageOf } from "../../base/index.ts";
import type { Identity, RaftNode } from "../../node/index.ts";
import { storePaths, writeMembershipRecord } from "../../storage/index.ts";
import type { ReturnMark } from "./return-mark.ts";
import type { StartOptions } from "../start-options.ts";

interface OwnFolder {
  readonly identity: Identity;
  readonly node: RaftNode;
  readonly returns: ReturnMark;
}

/**
 * Notes in the data folder that this node was removed from the cluster. Its log need not say so, and the other members
 * forget it.
 */
export function rememberRemoval({ config, logger }: Pick<StartOptions, "config" | "logger">, own: OwnFolder): void {
  const { identity, node, returns } = own;
  const remember = (): void => {
    try {
      writeMembershipRecord(storePaths({ dataDir: config.dataDir }), identity, true);
    } catch (cause) {
      logger.error("Cannot note in the data folder that this node was removed: do not start it again", {
        reason: messageOf(cause),
      });
    }
  };
  node.observe({
    onObservation: (observation) => {
      // A folder that was put back, or was distrusted before, gets the data of the others, and comes back.
      if (observation.kind !== "role" || observation.role !== "removed") return;
      if (observation.reason !== "rolled-back" && !returns.isThere) remember();
    },
  });
}

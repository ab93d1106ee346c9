import { messageOf } from "../../base/index.ts";
import type { Identity, RaftNode } from "../../node/index.ts";
import { storePaths, writeMembershipRecord } from "../../storage/index.ts";
import type { StartOptions } from "../start-options.ts";
import type { RejoinMarker } from "./rejoin-marker.ts";

interface OwnFolder {
  readonly identity: Identity;
  readonly node: RaftNode;
  readonly returns: RejoinMarker;
}

/**
 * Records in the data directory that this node was removed from the cluster. Its log need not say so, and the other
 * members do not remember it.
 */
export function recordRemoval({ config, logger }: Pick<StartOptions, "config" | "logger">, own: OwnFolder): void {
  const { identity, node, returns } = own;
  const remember = (): void => {
    try {
      writeMembershipRecord(storePaths({ dataDir: config.dataDir }), identity, true);
    } catch (cause) {
      logger.error("Cannot record in the data directory that this node was removed: do not start it again", {
        reason: messageOf(cause),
      });
    }
  };
  node.observe({
    onObservation: (observation) => {
      // A node whose directory was rolled back or untrusted rejoins with the data of the others.
      if (observation.kind !== "role" || observation.role !== "removed") return;
      if (observation.reason !== "rolled-back" && !returns.isThere) remember();
    },
  });
}

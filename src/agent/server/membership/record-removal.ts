import { MirroredFile } from "../../../disk/index.ts";
import type { Identity, RaftNode } from "../../../node/index.ts";
import { encodeMembershipRecord, storePaths } from "../../../storage/index.ts";
import type { StartOptions } from "../../start-options.ts";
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
export function recordRemoval(
  { config, logger }: Pick<StartOptions, "config" | "logger">,
  own: OwnFolder,
): MirroredFile {
  const { identity, node, returns } = own;
  const warn = (reason: string): void =>
    logger.error("Cannot record in the data directory that this node was removed: do not start it again", { reason });
  const file = new MirroredFile(storePaths({ dataDir: config.dataDir }).member, { warn, isDurable: true });
  node.observe({
    onObservation: (observation) => {
      // A node whose directory was rolled back or untrusted rejoins with the data of the others.
      if (observation.kind !== "role" || observation.role !== "removed") return;
      if (observation.reason !== "rolled-back" && !returns.isThere) file.set(encodeMembershipRecord(identity, true));
    },
  });
  return file;
}

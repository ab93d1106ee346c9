import { parseMemberKey } from "../../../base/index.ts";
import { decodeCommand } from "../../../fsm/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import type { Logger } from "../../../telemetry/index.ts";
import { ROLLED_BACK } from "../membership/directory-marks.ts";

export interface ConditionListeners {
  readonly halted: (reason: string) => void;
  readonly untrusted: (reason: string) => void;
  /** Whether this node has asked to rejoin as a new member. */
  readonly comesBack: () => boolean;
}

/**
 * Logs the changes of this node's role and condition, its snapshots and, at debug level, its entries. Tells the
 * listeners when the node cannot continue. If other members have seen a later state of its data directory, the node
 * stops serving.
 */
export function logNode(node: RaftNode, logger: Logger, listeners: ConditionListeners): void {
  logActivity(node, logger);
  const sayRemoved = (reason: string): void =>
    logger.error("This node was removed from the cluster, and will not start elections", {
      reason,
      advice:
        "stop it; to rejoin, start it with an empty data directory, unless it has left by itself under consul agent",
    });
  if (node.status().core.role === "removed") sayRemoved("removed");
  node.observe({
    onCondition: (condition) => {
      if (condition.kind === "untrusted") {
        const { reason } = condition;
        logger.error("This node has stopped serving, because its disk lost or corrupted synced data", { reason });
        listeners.untrusted(reason);
      }
      if (condition.kind === "halted") listeners.halted(condition.reason);
    },
    onObservation: (observation) => {
      if (observation.kind === "distrusted" && observation.reason === "rolled-back") {
        node.distrust(ROLLED_BACK);
      } else if (observation.kind === "distrusted" && listeners.comesBack()) {
        node.distrust("its disk had failed, and the other members have replaced it with a new incarnation");
      } else if (observation.kind === "distrusted") sayRemoved(observation.reason);
      if (observation.kind === "duplicate") logDuplicate(observation, logger);
      if (observation.kind === "role")
        // Shortens member keys to IDs.
        logger.info(`This node is ${observation.role}`, {
          term: observation.term,
          reason: observation.reason.replaceAll(/~[0-9a-f]{16}/g, ""),
        });
    },
  });
}

function logDuplicate({ key, isPresent }: { readonly key: string; readonly isPresent: boolean }, logger: Logger): void {
  const member = parseMemberKey(key).id;
  const advice = "its data directory was copied: stop one of them, and start it with an empty directory and its own ID";
  if (isPresent) logger.error("Two live processes claim to be one member: neither counts", { member, advice });
  else logger.info("Only one process claims to be this member again", { member });
}

/** Logs each applied entry at debug level, without keys and values, and each snapshot. */
function logActivity(node: RaftNode, logger: Logger): void {
  node.observe({
    onEntry: ({ index, term, kind, data }, result) => {
      if (!logger.isEnabled("debug")) return;
      const command = kind === "command" ? decodeCommand(data).kind : kind;
      logger.debug("Applied a log entry", { index, term, command, outcome: outcomeOf(result) });
    },
    onSnapshot: ({ index, sizeBytes, durationMs }) =>
      logger.info("Took a snapshot", { index, bytes: sizeBytes, ms: Math.round(durationMs) }),
    onSnapshotSent: ({ to, isOk, index, sizeBytes, durationMs }) =>
      logger.info(isOk ? "Sent a snapshot" : "Sending a snapshot failed", {
        to: parseMemberKey(to).id,
        index,
        bytes: sizeBytes,
        ms: Math.round(durationMs),
      }),
    onSnapshotInstalled: ({ index, sizeBytes, durationMs }) =>
      logger.info("Installed a snapshot from the leader", { index, bytes: sizeBytes, ms: Math.round(durationMs) }),
  });
}

function outcomeOf(result: unknown): string {
  return typeof result === "object" && result !== null && "kind" in result ? String(result.kind) : "applied";
}

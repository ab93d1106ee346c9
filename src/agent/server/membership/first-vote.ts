import { join } from "node:path";
import { notServing, type ServerContext } from "../../../app/index.ts";
import { repeat } from "../../../base/index.ts";
import { VoteWait, type VoteFacts } from "../../../cluster/index.ts";
import { MirroredFile, pathExists } from "../../../disk/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import type { StartOptions } from "../../start-options.ts";

const POLL_MS = 100;
const MARKER_TEXT = "This server has joined without data, and has not been ready yet.\n";

export interface FirstVote {
  /** Whether the server is not ready because it has no vote yet. */
  readonly isAwaited: () => boolean;
  readonly stop: () => void;
  readonly settle: () => Promise<void>;
}

/**
 * Makes a server wait for its vote until it has been ready once since its start: it may be new, or have been demoted
 * while it was stopped. A marker file carries a new server's wait over a restart. Call this before the node starts,
 * while its log is still as it was stored.
 */
export function awaitFirstVote(
  { config, clock, logger, isDev }: Pick<StartOptions, "config" | "clock" | "logger" | "isDev">,
  node: Pick<RaftNode, "status">,
  context: () => ServerContext,
): FirstVote {
  const path = isDev ? undefined : join(config.dataDir, "new-server");
  const { core, self } = node.status();
  const isNew = core.lastIndex === 0 || (path !== undefined && pathExists(path));
  const warn = (reason: string): void => logger.warn("Cannot record whether this server has been ready", { reason });
  const marker = new MirroredFile(isNew ? path : undefined, { warn, isDurable: true });
  marker.set(MARKER_TEXT);
  const wait = new VoteWait(isNew || core.membership.voters.includes(self));
  let hasBeenReady = false;
  const isAwaited = (): boolean => {
    if (hasBeenReady) return false;
    if (!wait.isOver(voteFacts(context()))) return true;
    if (notServing(context()) === undefined) {
      hasBeenReady = true;
      marker.set(undefined);
      stop();
    }
    return false;
  };
  const stop = repeat(clock, POLL_MS, () => void isAwaited());
  return { isAwaited, stop, settle: async () => marker.settle() };
}

function voteFacts({ replica, clock, autopilot, size }: ServerContext): VoteFacts {
  const { core, self } = replica.status();
  const { voters, outgoing, members } = core.committedMembership;
  // The old voters of a joint membership still decide the quorum.
  const lasting = outgoing.length === 0 ? voters : voters.filter((key) => outgoing.includes(key));
  return {
    now: clock.now(),
    term: core.term,
    hasCaughtUp: replica.hasCaughtUp(),
    votes: lasting.includes(self) && core.membership.voters.includes(self),
    isReadReplica: members.get(self)?.nonVoter === true,
    isVoterMissing: lasting.length < size.expectedVoters(),
    stabilizationMs: autopilot.settings().stabilizationMs,
  };
}

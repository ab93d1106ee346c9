// Under `consul agent`, a server that has left joins again at its next start. An empty file in the raft directory tells
// its own leave from a removal by somebody else. The file names the member, so it says nothing about a later one.
import { existsSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf, parseMemberKey, type Incarnation } from "../../../base/index.ts";
import { isSoleVoter } from "../../../cluster/index.ts";
import type { Config } from "../../../config/index.ts";
import type { Identity, NodeStatus } from "../../../node/index.ts";
import { storePaths, syncDirectory } from "../../../storage/index.ts";
import type { StartOptions } from "../../start-options.ts";

/** Call this when a request to leave has succeeded. It is durable on return, since a kill may follow the response. */
export function recordLeave({ config, logger, isDev, isConsulAgent }: StartOptions, status: NodeStatus): void {
  // The last voter only stops, and has the only current data.
  if (isConsulAgent !== true || isDev || isSoleVoter(status)) return;
  const file = leaveFile(config, parseMemberKey(status.self).incarnation);
  try {
    writeFileSync(file, "", { mode: 0o600, flush: true });
    syncDirectory(file);
  } catch (cause) {
    logger.error("Cannot record that this server has left: it needs an empty data directory to join again", {
      reason: messageOf(cause),
    });
  }
}

/** Without a peer port, a server cannot join, and must not create a cluster instead. */
export function isReturning({ config, isConsulAgent }: StartOptions, identity: Identity): boolean {
  return isConsulAgent === true && config.raft.isEnabled && existsSync(leaveFile(config, identity.incarnation));
}

/** Call this once the cluster has admitted this server again. The copy replaces that of the leave before. */
export function moveLeftDataAside({ config, logger }: StartOptions): void {
  const directory = raftDirectory(config);
  const aside = `${directory}.left`;
  rmSync(aside, { recursive: true, force: true });
  renameSync(directory, aside);
  syncDirectory(directory);
  logger.info("The data from before the leave was moved aside; it is not needed once this server votes", { aside });
}

function leaveFile(config: Config, incarnation: Incarnation): string {
  return join(raftDirectory(config), `left-${incarnation}`);
}

function raftDirectory({ dataDir, raft }: Config): string {
  return storePaths({ dataDir, raftDir: raft.dataDir }).folder;
}

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Config } from "../config/index.ts";
import { diskCall } from "../disk/index.ts";
import { readKnownPeers } from "./server/membership/known-peers.ts";
import type { StartOptions } from "./start-options.ts";

const MEMBER = "member.json";
/** Tells the only server of a cluster from a standalone one, such as the Debian package starts on every host. */
const PEER_PORT = "has-peer-port";
/** Files that only one role writes. Their times show which role ran last, also under earlier releases. */
const SERVER_FILES = [MEMBER, PEER_PORT, "known-peers.json"];
const CLIENT_FILES = ["machine.json", "services.json", "services.log", "servers.json", "rights.json"];

/** Records that other agents may depend on the server of this data directory. A full disk must not stop its start. */
export async function recordPeerPort({ dataDir, raft }: Config): Promise<void> {
  if (raft.isEnabled) await diskCall("writeFile", join(dataDir, PEER_PORT), "", { mode: 0o600 }).catch(() => undefined);
}

/**
 * Why a client agent must not start: its cluster would silently lose the server of this data directory. A client agent
 * that has run here since that server gets only a warning, because a configuration that started must still start.
 */
export async function memberDirectoryProblem(
  options: Pick<StartOptions, "config" | "clock" | "logger">,
): Promise<string | undefined> {
  const { dataDir } = options.config;
  const [file, peers] = [join(dataDir, MEMBER), readKnownPeers(dataDir)];
  if (!existsSync(file) || (peers.length === 0 && !existsSync(join(dataDir, PEER_PORT)))) return undefined;
  const { readMembershipRecord, storePaths } = await import("../storage/index.ts");
  const member = readMembershipRecord(storePaths({ dataDir }));
  if (member === undefined || member === "damaged" || member.removed !== "") return undefined;
  const override = `If its cluster no longer needs that server, delete ${file}`;
  if (lastWriteMs(dataDir, CLIENT_FILES) >= lastWriteMs(dataDir, SERVER_FILES)) {
    options.logger.warn("This client agent runs in the data directory of a server", {
      server: member.nodeId,
      advice: override,
    });
    return undefined;
  }
  // A server that was stopped before its removal has no record of it.
  const { isRemovalConfirmed } = await import("./client/confirm-removal.ts");
  if (await isRemovalConfirmed(options, member, peers)) return undefined;
  return [
    `Cannot start a client agent in ${dataDir}, the data directory of the server ${member.nodeId}`,
    "Start this host with the server's configuration (server.yaml)",
    ...(peers.length === 0
      ? []
      : [`To make it a client agent, then run konsul cluster leave ${member.nodeId}, and install client.yaml again`]),
    override,
  ].join(". ");
}

function lastWriteMs(directory: string, names: readonly string[]): number {
  return Math.max(...names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.mtimeMs ?? 0));
}

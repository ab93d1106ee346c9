import { renameSync, rmSync } from "node:fs";
import { decodeCommand, LEADER, RESTORE_PENDING, SERF_HEALTH, TIME_OF_DAY, type Command } from "../../../fsm/index.ts";
import type { StoredState } from "../../../node/index.ts";
import { decodeMembership, type Entry } from "../../../raft/index.ts";
import { storePaths, syncDirectory, type DataFolders } from "../../../storage/index.ts";

/**
 * Whether this is the log of a cluster of one to which no client has ever written. An agent creates such a cluster if
 * it is started before it is configured with other servers.
 */
export function isBlankCluster({ base, early, entries }: StoredState): boolean {
  return base.index === 0 && early === undefined && entries.length > 0 && entries.every(isOfServer);
}

const WITHOUT_CONTENT: ReadonlySet<Command["kind"]> = new Set([
  "registry-convert",
  "registry-rename",
  "acl-index-keep",
]);

/** Whether this log's cluster was created to restore a backup. */
export function beganWithRestore({ entries }: StoredState): boolean {
  const commands = entries.filter(({ kind }) => kind === "command").map(({ data }) => decodeCommand(data));
  return commands.some((command) => command.kind === "settings-set" && command.name === RESTORE_PENDING);
}

/** Whether a server writes such an entry by itself while it is alone. */
function isOfServer({ kind, data }: Entry): boolean {
  if (kind === "membership") return decodeMembership(data).members.size === 1;
  if (kind !== "command") return true;
  const command = decodeCommand(data);
  if (command.kind === "settings-set" || command.kind === "settings-swap")
    return [TIME_OF_DAY, LEADER, RESTORE_PENDING].includes(command.name);
  if (command.kind !== "registry-register") return WITHOUT_CONTENT.has(command.kind);
  const { node, service, checks } = command;
  const isOwn = service === undefined || service.origin === "server";
  return node.kind === "server" && isOwn && checks.every(({ id }) => id === SERF_HEALTH);
}

/**
 * Moves the log aside, which leaves the data directory of a new node, and returns its new path. No store may have it
 * open.
 */
export function moveLogAside(folders: DataFolders, boot: string): string {
  const { folder, member } = storePaths(folders);
  const aside = `${folder}.unused-${boot}`;
  // After a crash in between, the next start finds the log and repeats this.
  rmSync(member, { force: true });
  renameSync(folder, aside);
  syncDirectory(folder);
  return aside;
}

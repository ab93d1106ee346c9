import { closeSync, fsyncSync, openSync, rmSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { err, messageOf, ok, pause, type Clock, type Result } from "../../../base/index.ts";
import type { BootstrapOutcome } from "../../../cluster/index.ts";
import type { Config } from "../../../config/index.ts";
import {
  copyDatabase,
  removeDatabase,
  lastQuarantine,
  quarantine,
  readMembershipRecord,
  storePaths,
  type DataFolders,
} from "../../../storage/index.ts";
import type { Logger } from "../../../telemetry/index.ts";
import type { NodeStart, StartOptions } from "../../start-options.ts";
import { DIVERGED_RUNBOOK, ROLLED_BACK, ROLLED_BACK_ADVICE } from "./directory-marks.ts";
import { form, type ClusterJoiner } from "./join-cluster.ts";
import { readKnownPeers } from "./known-peers.ts";
import { isReturning, moveLeftDataAside } from "./own-leave.ts";
import { RejoinMarker } from "./rejoin-marker.ts";
import type { Stores, StoresFailure } from "../stores.ts";

/** With a quorum, a new leader is elected much sooner. */
const POLLS_MAX = 6;
const POLL_MS = 5_000;

const DISK_TRY_MS = 3_000;
const PROBE_BYTES = 64 * 1024;

/** The membership of a node whose data is gone or cannot be trusted. The node needs the data of the other members. */
export interface LostMembership {
  readonly clusterId: string;
  readonly nodeId: string;
  /** Why the data cannot be used. */
  readonly reason: string;
  /** The raft directory still exists, and must be quarantined. */
  readonly hasFolder: boolean;
  /** The data is intact, but this server has left its cluster, and returns as a new member. */
  readonly hasLeft?: true;
  /** Where members may be found. */
  readonly addresses: readonly string[];
}

function foldersOf({ dataDir, raft }: Config): DataFolders {
  return { dataDir, raftDir: raft.dataDir };
}

/**
 * Determines whether this node has lost its data. Undefined: the directory is usable, or new. The error is a message
 * for the operator, who must decide if no other member has the data or their addresses are unknown.
 */
export function findLostMembership(
  options: StartOptions,
  opened: Result<Stores, StoresFailure>,
): Result<LostMembership | undefined, string> {
  const { config, joins } = options;
  const { dataDir, raft } = config;
  const swapped = opened.ok
    ? (otherNodesLog(config, opened.value) ?? otherNodesFolder(config, opened.value))
    : undefined;
  if (swapped !== undefined) return err(swapped);
  const addresses = raft.isEnabled
    ? [...new Set([...joins.current, ...readKnownPeers(dataDir)])].filter((one) => one !== raft.advertiseAddress)
    : [];
  const identity = opened.ok ? opened.value.log.initial.identity : undefined;
  if (identity !== undefined && isReturning(options, identity)) {
    const { clusterId, nodeId } = identity;
    return ok({ clusterId, nodeId, reason: "it has left its cluster", hasFolder: true, hasLeft: true, addresses });
  }
  if (opened.ok && (identity !== undefined || opened.value.formerMember === undefined)) return ok(undefined);
  if (!opened.ok && opened.error.distrust === undefined) return err(opened.error.message);
  const message = opened.ok ? logIsGone(config) : opened.error.message;
  const record = readMembershipRecord(storePaths({ dataDir }));
  const hasOthers = addresses.length > 0 || (raft.isEnabled && joins.isChanging);
  if (record === undefined || record === "damaged" || !hasOthers) return err(message);
  const reason = (opened.ok ? undefined : opened.error.distrust) ?? "its log is gone";
  return ok({ clusterId: record.clusterId, nodeId: record.nodeId, reason, hasFolder: !opened.ok, addresses });
}

/** The log and snapshots may be in a separate directory, which may be another node's. */
function otherNodesLog({ dataDir, raft }: Config, { log, formerMember }: Stores): string | undefined {
  const { identity } = log.initial;
  if (identity === undefined || formerMember === undefined || formerMember === "damaged") return undefined;
  if (identity.epoch.counter < formerMember.epoch) {
    return (
      `The log in ${raft.dataDir} is older than the recovery that created the data directory ${dataDir}: put ` +
      `${storePaths({ dataDir }).folder} in its place, or leave out raft.data_dir`
    );
  }
  if (identity.nodeId === formerMember.nodeId) return undefined;
  return (
    `The log in ${raft.dataDir} is that of the node ${identity.nodeId}, but the data directory ${dataDir} is that of the node ` +
    `${formerMember.nodeId}: set raft.data_dir to the directory that this node used before`
  );
}

/** It would claim to be a member that may be running elsewhere, and then neither counts. */
function otherNodesFolder({ dataDir, raft }: Config, { log }: Stores): string | undefined {
  const { identity } = log.initial;
  if (identity === undefined || raft.nodeId === "" || raft.nodeId === identity.nodeId) return undefined;
  return (
    `The data directory ${dataDir} is that of the node ${identity.nodeId}, but raft.node_id is ${raft.nodeId}: set data_dir to the ` +
    `directory of this node, or to an empty one. If it is this node's, set raft.node_id to ${identity.nodeId}`
  );
}

function logIsGone({ dataDir, raft }: Config): string {
  return (
    `The data directory ${dataDir} belonged to a cluster, but its log is gone: this node never starts another cluster by ` +
    `itself. Put the log back into ${raft.dataDir}, restore a backup, or use a new directory to start a new cluster`
  );
}

/** Waits without a timeout until the other members admit this node as an empty learner. */
export async function rejoin(
  options: NodeStart,
  lost: LostMembership,
  joiner: ClusterJoiner | undefined,
): Promise<BootstrapOutcome> {
  if (lost.hasLeft === true) return returnAfterLeave(options, lost, joiner);
  const { config, clock, logger, onWaiting } = options;
  const advice = lost.reason === ROLLED_BACK ? ROLLED_BACK_ADVICE : undefined;
  const reason = `this node's data cannot be used (${lost.reason}): it waits for the other members to send theirs`;
  onWaiting({ code: "untrusted_node", reason: advice === undefined ? reason : `${reason} (${advice})` });
  logger.error("The data of this node cannot be used: it resyncs from the other members", {
    reason: lost.reason,
    cluster_id: lost.clusterId,
    asks: lost.addresses.join(", "),
    advice,
  });
  if (lost.hasFolder) await untilResyncIsDue(config, clock, logger);
  await untilDiskWorks(config, clock, logger);
  if (lost.hasFolder) await new RejoinMarker(options).set();
  const formed = await (joiner !== undefined && options.mayBeWhole
    ? Promise.race([form(joiner, lost.addresses), untilNoLeader(joiner, clock, lost.addresses)])
    : form(joiner, lost.addresses));
  if (formed.kind === "joined" && lost.hasFolder) quarantineData(options, lost);
  return formed;
}

/** The disk is not at fault, so this neither waits for `raft.resync_interval` nor delays a later resync. */
async function returnAfterLeave(
  options: NodeStart,
  { clusterId, addresses }: LostMembership,
  joiner: ClusterJoiner | undefined,
): Promise<BootstrapOutcome> {
  options.onWaiting({ code: "no_leader", reason: "this server has left its cluster, and waits to be admitted again" });
  options.logger.info("This server has left its cluster, and joins it again", {
    cluster_id: clusterId,
    asks: addresses.join(", "),
  });
  const formed = await form(joiner, addresses);
  if (formed.kind === "joined") moveLeftDataAside(options);
  return formed;
}

/**
 * Ends the wait of a node whose disk has just failed, if there is no leader to admit it: the others may be waiting too,
 * as after a storage pool was full. Only a new process can open the directory again, and find out whether it is intact.
 */
async function untilNoLeader(
  joiner: ClusterJoiner,
  clock: Clock,
  addresses: readonly string[],
): Promise<BootstrapOutcome> {
  for (let polls = 0; polls < POLLS_MAX; polls += 1) {
    await pause(clock, POLL_MS);
    if (await joiner.knowsLeader(addresses)) polls = 0;
  }
  const reason = "there is no leader to resync from: restart this node, so that it checks its own data";
  return { kind: "stop", reason };
}

/** Rate-limits resyncs, since a bad disk would have the whole state sent again and again. */
async function untilResyncIsDue(config: Config, clock: Clock, logger: Logger): Promise<void> {
  const { raft } = config;
  const last = lastQuarantine(foldersOf(config));
  const wait = last === undefined ? 0 : last + raft.resyncIntervalMs - clock.wall();
  if (wait <= 0) return;
  logger.error("This disk has lost synced data before: the node waits before it resyncs", {
    wait_seconds: Math.ceil(wait / 1000),
    advice: "replace the disk, or move the raft.untrusted directories elsewhere to resync at once",
  });
  await pause(clock, Math.min(wait, raft.resyncIntervalMs));
}

/**
 * Waits until the disk works. A node with a failing disk would join and fail again and again, at the cost of the other
 * members.
 */
async function untilDiskWorks({ raft }: Config, clock: Clock, logger: Logger): Promise<void> {
  // Test the parent, since the directory itself may have to be renamed.
  const folder = dirname(raft.dataDir);
  let said = "";
  for (;;) {
    const problem = tryDisk(folder);
    if (problem === undefined) return;
    if (problem !== said)
      logger.error("The disk still fails: the node waits until it is replaced or repaired", { folder, problem });
    said = problem;
    await pause(clock, DISK_TRY_MS);
  }
}

/** Writes, syncs and removes a file. Returns the failure; undefined: it worked. */
function tryDisk(folder: string): string | undefined {
  const path = join(folder, "disk.probe");
  try {
    const fd = openSync(path, "w", 0o600);
    try {
      writeSync(fd, new Uint8Array(PROBE_BYTES).fill(1));
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
    rmSync(path);
    return undefined;
  } catch (cause) {
    return messageOf(cause);
  }
}

/**
 * Renames the old raft directory. Call this once the members have admitted a new incarnation, because until then they
 * count on the old one.
 */
function quarantineData(
  { config, clock, logger }: Pick<StartOptions, "config" | "clock" | "logger">,
  { reason }: LostMembership,
): void {
  if (reason === ROLLED_BACK) moveHistory(config, logger);
  const aside = quarantine(foldersOf(config), clock.wall());
  if (aside === undefined) return;
  if (reason !== ROLLED_BACK)
    return logger.warn("The untrusted data was moved aside; remove it once this node is a voter again", { aside });
  // An earlier process may have served from the copy, and nothing in the directory says when it was put back.
  logger.warn("The older copy was moved aside; it may hold acknowledged writes that the cluster lacks", {
    aside,
    advice: `if this node has served since the copy was put back, compare both before you remove it: ${DIVERGED_RUNBOOK}`,
  });
}

/** A copy that has served has recorded its own changes under the cluster's indexes. The others send theirs again. */
function moveHistory({ dataDir, raft }: Config, logger: Logger): void {
  try {
    const path = join(dataDir, "history.db");
    // The raft directory may be on another disk.
    copyDatabase(path, raft.dataDir);
    removeDatabase(path);
  } catch (cause) {
    logger.warn("Cannot move the history of the older copy aside: stop this node and delete history.db*", {
      reason: messageOf(cause),
    });
  }
}

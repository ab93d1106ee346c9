import { err, ok, type BootId, type Result } from "../../base/index.ts";
import type { ForeignCluster } from "../../cluster/index.ts";
import type { Config } from "../../config/index.ts";
import type { LogStore, SnapshotStore, StorageFailure, StoredState } from "../../node/index.ts";
import {
  createMemoryLogStore,
  createMemorySnapshotStore,
  makeDatabasesPrivate,
  openStores as openSqliteStores,
  readFolderMark,
  UNTRUSTED_ADVICE,
  type FolderMark,
  type MembershipRecord,
  type OpenFailure,
} from "../../storage/index.ts";
import { restoresOnBootstrap } from "../identity.ts";
import { beganWithRestore, isBlankCluster, moveLogAside } from "./membership/blank-cluster.ts";
import { ROLLED_BACK } from "./membership/directory-marks.ts";

const SECOND_CLUSTER = "This node bootstrapped a second cluster: move its data directory away, and start it again";

export interface Stores {
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  /** The free bytes inside the log's file. */
  readonly freeInLog: () => number;
  /** Calls back once the log's disk has completed a recent write. */
  readonly probeDisk: (done: (steadyWriteMs: number) => void) => void;
  /** Faults that were found and repaired, for the operator. */
  readonly notes: readonly string[];
  /**
   * The cluster that this directory belonged to. It may never bootstrap or join another one, even if its log is empty
   * now.
   */
  readonly formerMember: MembershipRecord | "damaged" | undefined;
}

export interface StoresOptions {
  readonly config: Config;
  readonly boot: BootId;
  /** Keeps all data in memory. */
  readonly isDev: boolean;
  readonly onUntrusted: (failure: StorageFailure) => void;
  /** The cluster to which this node belongs instead of the one in its data directory; undefined: none. */
  readonly foreign: Pick<ForeignCluster, "reason"> | undefined;
}

export interface StoresFailure {
  /** A message for the operator, with the remedy. */
  readonly message: string;
  /** The evidence, if this disk has lost data that was synced. */
  readonly distrust: string | undefined;
}

/** Opens the log and snapshot stores. */
export async function openStores(options: StoresOptions): Promise<Result<Stores, StoresFailure>> {
  const { config, boot, isDev, onUntrusted } = options;
  if (isDev)
    return ok({
      log: createMemoryLogStore(),
      snapshots: createMemorySnapshotStore(),
      freeInLog: () => 0,
      probeDisk: (done) => done(0),
      notes: [],
      formerMember: undefined,
    });
  const { dataDir, raft } = config;
  const folders = { dataDir, raftDir: raft.dataDir };
  makeDatabasesPrivate(folders);
  const mark = readFolderMark(folders);
  if (mark !== undefined && mark.kind !== "second-cluster") return err(markedFailure(dataDir, mark));
  const foreign = options.foreign ?? (mark && { reason: mark.reason === "" ? SECOND_CLUSTER : mark.reason });
  const opened = await openSqliteStores({
    ...folders,
    boot,
    reserveBytes: config.limits.diskReserveBytes,
    onUntrusted,
  });
  if (opened.kind === "opened")
    return withinCluster(
      { ...options, foreign },
      { ...opened, freeInLog: () => opened.log.freeInFile, probeDisk: (done) => opened.log.probe(done) },
    );
  const distrust = opened.kind === "untrusted" ? opened.message : undefined;
  return err({ message: explain(dataDir, opened), distrust });
}

/** For a raft directory that is in use, or that this process found corrupt. Opening it again would not show that. */
export function untrustedDataFailure(dataDir: string, reason: string): StoresFailure {
  return { message: `Cannot trust the data in ${dataDir}: ${reason}. ${UNTRUSTED_ADVICE}`, distrust: reason };
}

/** A diverged node does not resync: its side of the history may be the one to keep. */
function markedFailure(dataDir: string, { kind, reason }: FolderMark): StoresFailure {
  if (kind === "rolled-back") return untrustedDataFailure(dataDir, ROLLED_BACK);
  const message = `Cannot start with the data in ${dataDir}, which is marked as diverged (see docs/reference/recovery.md). ${reason}`;
  return { message, distrust: undefined };
}

/** A cluster of one that never had data is abandoned for the configured one. A node with data is never reset. */
async function withinCluster(options: StoresOptions, stores: Stores): Promise<Result<Stores, StoresFailure>> {
  const { config, boot, foreign } = options;
  const { initial } = stores.log;
  if (initial.identity === undefined) return ok(stores);
  const isBlank = isBlankCluster(initial);
  if (foreign === undefined && !(isBlank && wantsAnotherCluster(config, initial))) return ok(stores);
  await new Promise<void>((resolve) => stores.snapshots.close(resolve));
  await new Promise<void>((resolve) => stores.log.close(resolve));
  if (!isBlank) return err({ message: foreign?.reason ?? "", distrust: undefined });
  const aside = moveLogAside({ dataDir: config.dataDir, raftDir: config.raft.dataDir }, boot);
  const anew = await openStores({ ...options, foreign: undefined });
  const note = `This node was a cluster of one that never had data. It starts anew; its old log is in ${aside}`;
  return anew.ok ? ok({ ...anew.value, notes: [...anew.value.notes, note] }) : anew;
}

/** A single server has nothing to join. It starts anew only to restore a backup, and not again at each start. */
function wantsAnotherCluster(config: Config, blank: StoredState): boolean {
  const { isEnabled, isBootstrap, bootstrapExpect } = config.raft;
  if (bootstrapExpect > 1) return true;
  const createsCluster = !isEnabled || isBootstrap || bootstrapExpect === 1;
  return createsCluster && restoresOnBootstrap(config) && !beganWithRestore(blank);
}

function explain(dataDir: string, failure: OpenFailure): string {
  switch (failure.kind) {
    case "locked":
      return `${failure.message}, or set another data_dir`;
    case "newer-format":
      return `Cannot use the data directory ${dataDir} as a newer release wrote it: ${failure.message}. Start that release again`;
    case "untrusted":
      return `Cannot trust the data in ${dataDir}: ${failure.message}. ${failure.advice}`;
    case "full":
      return `Cannot start as the disk of ${dataDir} is full: ${failure.message}. Free some space and start again: a quarter of limits.disk_reserve_bytes (16 MiB by default) is enough to delete keys then`;
    case "environment":
      return `Cannot open the data directory ${dataDir}: ${failure.message}`;
    default:
      return `Cannot open the data directory ${dataDir}`;
  }
}

import { closeSync, cpSync, existsSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";

/** The folders of a node's data. */
export interface DataFolders {
  readonly dataDir: string;
  /** Folder of log and snapshots; undefined: `raft/` in the data folder. */
  readonly raftDir?: string;
}

/** The files of one data folder. Everything a quarantine takes away is inside `folder`. */
export interface StorePaths {
  readonly dataDir: string;
  readonly folder: string;
  readonly database: string;
  readonly wal: string;
  readonly witness: string;
  readonly snapshots: string;
  /** Held locked while a process works on the folder. */
  readonly lock: string;
  /** The lock of `folder` if it is outside of the data folder. */
  readonly folderLock: string | undefined;
  /** Which cluster this data folder ever belonged to: outlives a quarantine. */
  readonly member: string;
}

export function storePaths({ dataDir, raftDir }: DataFolders): StorePaths {
  const inside = join(dataDir, "raft");
  const folder = raftDir ?? inside;
  const database = join(folder, "raft.db");
  return {
    dataDir,
    folder,
    database,
    wal: `${database}-wal`,
    witness: join(folder, "witness"),
    snapshots: join(folder, "snapshots.db"),
    lock: join(dataDir, "lock.db"),
    folderLock: resolve(folder) === resolve(inside) ? undefined : `${folder}.lock.db`,
    member: join(dataDir, "member.json"),
  };
}

/**
 * The existing files of a database. After a crash it is intact only with its journal or WAL, so they are copied, moved
 * and deleted together. The database comes first: SQLite discards the others if it is missing.
 */
export function databaseFiles(path: string): readonly string[] {
  return ["", "-wal", "-journal", "-shm"].map((suffix) => `${path}${suffix}`).filter((file) => existsSync(file));
}

export function removeDatabase(path: string): void {
  for (const file of databaseFiles(path)) rmSync(file, { force: true });
}

/** Copies a database that no process has open into a directory, where it keeps its name. */
export function copyDatabase(path: string, directory: string): void {
  for (const file of databaseFiles(path)) cpSync(file, join(directory, basename(file)));
}

/** Makes the file, or takes the place of the old one in one step. Durable on return. */
export function replaceFile(path: string, content: string | Uint8Array): void {
  const fd = openSync(`${path}.new`, "w", 0o600);
  try {
    writeFileSync(fd, content);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
  renameSync(`${path}.new`, path);
  syncDirectory(path);
}

/** Makes a created or renamed name inside the folder of `path` durable. */
export function syncDirectory(path: string): void {
  const fd = openSync(dirname(path), "r");
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

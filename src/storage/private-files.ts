// SQLite creates a database with mode 0644, and gives its WAL and its other files the mode of the database.
import { chmodSync, closeSync, openSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { storePaths, type DataFolders } from "./files.ts";

/** The databases of a server, also those that were moved aside as damaged, and SQLite's files beside them. */
const DATABASE = /^(?:raft|history|snapshots(?:\.damaged-\d+)?|lock)\.db(?:\.new)?(?:-wal|-shm|-journal)?$/;

/** Call this before SQLite opens a database that may be new. An existing file is not opened, which would end its locks. */
export function createPrivateFile(path: string): void {
  // SQLite meets any other failure too, and its callers know its errors.
  ifPossible(() => closeSync(openSync(path, "wx", 0o600)));
}

/**
 * Makes the existing databases readable by their owner alone. The directories stay as they are, and so does a file of
 * another user: on Kubernetes, a volume belongs to root and is writable for a group.
 */
export function makeDatabasesPrivate(folders: DataFolders): void {
  const { dataDir, folder, folderLock } = storePaths(folders);
  const movedAside = pathsIn(dirname(folder)).filter((path) => isMovedAside(basename(path), basename(folder)));
  const databases = [dataDir, folder, ...movedAside].flatMap(pathsIn).filter((path) => DATABASE.test(basename(path)));
  for (const path of folderLock === undefined ? databases : [...databases, folderLock])
    ifPossible(() => chmodSync(path, statSync(path).mode & 0o700));
}

function isMovedAside(name: string, original: string): boolean {
  return ["untrusted-", "unused-", "left"].some((why) => name.startsWith(`${original}.${why}`));
}

function pathsIn(directory: string): readonly string[] {
  return ifPossible(() => readdirSync(directory))?.map((name) => join(directory, name)) ?? [];
}

function ifPossible<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

import { mkdirSync } from "node:fs";
import { Database } from "bun:sqlite";
import { err, ok, type Result, messageOf } from "../base/index.ts";
import { EnvironmentFailure, errnoOf } from "./failures.ts";
import { createPrivateFile } from "./private-files.ts";

export interface FolderLock {
  release(): void;
}

/**
 * Keeps a second process off a data folder. The lock is the kernel's, on an empty SQLite file of its own, so it ends
 * with the process in any case. @throws EnvironmentFailure
 */
export function lockFolder(dataDir: string, lockPath: string): Result<FolderLock, string> {
  let database: Database | undefined;
  try {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    createPrivateFile(lockPath);
    database = new Database(lockPath);
    database.run("PRAGMA journal_mode = MEMORY");
    database.run("PRAGMA locking_mode = EXCLUSIVE");
    database.run("BEGIN EXCLUSIVE");
  } catch (cause) {
    database?.close();
    if (errnoOf(cause)?.startsWith("SQLITE_BUSY") === true) {
      return err(`Cannot use the data directory ${dataDir} as another process is using it: stop that process first`);
    }
    throw new EnvironmentFailure(`${messageOf(cause)} (while locking ${lockPath})`, { cause });
  }
  const held = database;
  return ok({ release: () => held.close() });
}

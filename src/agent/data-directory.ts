import { accessSync, closeSync, constants, existsSync, openSync, readSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { userName } from "../config/index.ts";

/**
 * Why this process cannot store data in the directory, as a sentence for the operator; undefined: no known reason. The
 * directory need not exist yet.
 */
export function dataDirectoryProblem(
  directory: string,
  platform: NodeJS.Platform = process.platform,
): string | undefined {
  if (platform !== "linux") {
    const system = platform === "darwin" ? "macOS" : platform === "win32" ? "Windows" : platform;
    return `Cannot store data on ${system}, where acknowledged writes could be lost: try Konsul out with --dev, or run it in a container`;
  }
  const existing = firstExisting(resolve(directory));
  if (!statSync(existing).isDirectory())
    return `Cannot store data in ${directory}, as ${existing} is a file: set another data_dir`;
  try {
    accessSync(existing, constants.R_OK | constants.W_OK | constants.X_OK);
    return isConsuls(directory)
      ? `${directory} holds the data of Consul: name another data_dir, and copy the data with konsul migrate`
      : undefined;
  } catch (cause) {
    // The storage reports all other errors.
    if (!(cause instanceof Error && "code" in cause && cause.code === "EACCES")) return undefined;
    const user = userName();
    return `Cannot store data in ${directory}, as the user ${user} may not write to ${existing}: chown ${user} ${existing}, or set another data_dir`;
  }
}

/** The files of a Consul server's Raft log, oldest format first. The first has the same name as Konsul's. */
const CONSUL_LOGS = ["raft/raft.db", "raft/wal/wal-meta.db"];
/** BoltDB's magic number, which follows the header of the first page. */
const BOLT = Buffer.from([0xed, 0xda, 0x0c, 0xed]);
const BOLT_AT = 16;

function isConsuls(directory: string): boolean {
  const log = CONSUL_LOGS.map((name) => join(directory, name)).find((file) => existsSync(file));
  if (log === undefined) return false;
  const start = Buffer.alloc(BOLT.length);
  const file = openSync(log, "r");
  try {
    readSync(file, start, 0, start.length, BOLT_AT);
  } finally {
    closeSync(file);
  }
  return start.equals(BOLT);
}

function firstExisting(path: string): string {
  return existsSync(path) ? path : firstExisting(dirname(path));
}

import { accessSync, closeSync, constants, existsSync, openSync, readSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { userName } from "../config/index.ts";

/**
 * The reason why this process cannot keep data in the folder, as a sentence for the operator. Undefined: no reason is
 * known. The folder need not exist yet.
 */
export function dataFolderProblem(folder: string, platform: NodeJS.Platform = process.platform): string | undefined {
  if (platform !== "linux") {
    const system = platform === "darwin" ? "macOS" : platform === "win32" ? "Windows" : platform;
    return `Cannot keep data on ${system}, where acknowledged writes could be lost: try Konsul out with --dev, or run it in a container`;
  }
  const existing = firstExisting(resolve(folder));
  if (!statSync(existing).isDirectory())
    return `Cannot keep data in ${folder}, as ${existing} is a file: set another data_dir`;
  try {
    accessSync(existing, constants.R_OK | constants.W_OK | constants.X_OK);
    return isOfConsul(folder)
      ? `${folder} holds the data of Consul: name another data_dir, and copy the data with konsul migrate`
      : undefined;
  } catch (cause) {
    // The storage reports all other errors.
    if (!(cause instanceof Error && "code" in cause && cause.code === "EACCES")) return undefined;
    const user = userName();
    return `Cannot keep data in ${folder}, as the user ${user} may not write to ${existing}: chown ${user} ${existing}, or set another data_dir`;
  }
}

/** The files in which servers of Consul keep their log, by their age. The first one has the name of Konsul's own. */
const LOGS_OF_CONSUL = ["raft/raft.db", "raft/wal/wal-meta.db"];
/** A BoltDB file has this behind the header of its first page. */
const BOLT = Buffer.from([0xed, 0xda, 0x0c, 0xed]);
const BOLT_AT = 16;

function isOfConsul(folder: string): boolean {
  const log = LOGS_OF_CONSUL.map((name) => join(folder, name)).find((file) => existsSync(file));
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

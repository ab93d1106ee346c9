import { accessSync, closeSync, constants, existsSync, openSync, readSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { codeOf, shellWord } from "../base/index.ts";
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
    if (!(cause instanceof Error) || codeOf(cause) !== "EACCES") return undefined;
    const user = userName();
    if ("path" in cause && cause.path !== existing)
      return `Cannot store data in ${directory}, as the user ${user} may not read ${String(cause.path)}: run the agent as that file's owner, or set another data_dir`;
    const command = repairCommand(resolve(directory), existing, user);
    const remedy = command === undefined ? "set a data_dir that this user owns" : `${command}, or set another data_dir`;
    return `Cannot store data in ${directory}, as the user ${user} may not write to ${existing}: ${remedy}`;
  }
}

/** A command that gives the user the data directory and nothing else; undefined: none is both safe and enough. */
function repairCommand(directory: string, existing: string, user: string): string | undefined {
  const [owner, path] = [shellWord(user), shellWord(directory)];
  if (existing !== directory) return mayEnter(existing) ? `install -d -m 700 -o ${owner} ${path}` : undefined;
  // Any other directory may belong to the system, as /var/lib does, or to another program.
  return /konsul/i.test(basename(realpathSync(directory))) ? `chown ${owner} ${path}` : undefined;
}

function mayEnter(directory: string): boolean {
  return existsSync(`${directory}/.`);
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

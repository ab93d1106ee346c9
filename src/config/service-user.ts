import { dirname } from "node:path";
import { readCall, type FileStats } from "../disk/index.ts";
import type { Config } from "./config.ts";
import type { Finding } from "./findings.ts";
import { namedFiles, statsOf } from "./named-files.ts";
import { readTextFile, userName } from "./text-file.ts";

export interface User {
  readonly name: string;
  readonly uid: number;
  /** The primary group is first. */
  readonly gids: readonly number[];
}

export interface Reader {
  readonly name: string;
  /** The name or number of the user's primary group. */
  readonly group: string;
}

/** The data directory of the systemd unit, which creates it at the first start. */
export const UNIT_DATA_DIR = "/var/lib/konsul";

const MAY = { read: 4, write: 2, enter: 1 };

/**
 * The files that the service's user could not use, judged by their owners and modes. An operator usually validates as
 * root, who can read them all.
 */
export function serviceUserFindings(config: Config, configFiles: readonly string[]): readonly Finding[] {
  const hasDataDir = config.writtenKeys.includes("data_dir");
  const user = serviceUser(config);
  if (user === undefined) return [];
  // `validateFiles` names the files that this process cannot read.
  const read = user.uid === process.getuid?.() ? [] : namedFiles(config, configFiles);
  const audit = statsOf(config.auditFile) === undefined ? dirname(config.auditFile) : config.auditFile;
  const needs = [
    ...read.map(({ setting, path }) => ({ setting, path, verb: "read" as const })),
    ...(config.auditFile === "" ? [] : [{ setting: "audit.file", path: audit, verb: "write" as const }]),
    ...(hasDataDir ? [{ setting: "data_dir", path: config.dataDir, verb: "write" as const }] : []),
  ];
  return needs.flatMap(({ setting, path, verb }) => {
    const obstacle = statsOf(path) === undefined ? undefined : obstacleFor(user, path, MAY[verb]);
    if (obstacle === undefined) return [];
    const message = `needs ${path}, which the user ${user.name} cannot ${verb}: change the owner or mode of ${obstacle}`;
    return { code: "inaccessible_file", setting, message };
  });
}

/** The user of this process, or else of the service, if it is neither root, nor the file's owner, nor in its group. */
export function readerAsOther(config: Config, file: FileStats): Reader | undefined {
  const gids = [process.getgid?.() ?? 0, ...(process.getgroups?.() ?? [])];
  const own = { name: userName(), uid: process.getuid?.() ?? 0, gids };
  const user = [own, serviceUser(config)].find(
    (one) => one !== undefined && one.uid !== 0 && one.uid !== file.uid && !one.gids.includes(file.gid),
  );
  if (user === undefined) return undefined;
  const gid = String(user.gids[0]);
  return { name: user.name, group: rowsOf("/etc/group").find((row) => row[2] === gid)?.[0] ?? gid };
}

/** The owner of the data directory unless that is root, or else the user that the packages create. */
export function serviceUser({ writtenKeys, dataDir }: Config): User | undefined {
  const owner = statsOf(writtenKeys.includes("data_dir") ? dataDir : UNIT_DATA_DIR);
  const uid = owner?.uid ?? 0;
  const account = rowsOf("/etc/passwd").find(([name, , id]) => (uid === 0 ? name === "konsul" : Number(id) === uid));
  if (account === undefined) return owner && uid !== 0 ? { name: String(uid), uid, gids: [owner.gid] } : undefined;
  const [name = "", , id, gid] = account;
  const groups = rowsOf("/etc/group").filter((row) => (row[3] ?? "").split(",").includes(name));
  return { name, uid: Number(id), gids: [gid, ...groups.map((row) => row[2])].map(Number) };
}

function rowsOf(file: string): readonly (readonly string[])[] {
  const text = readTextFile(file);
  return text.ok ? text.value.split("\n").map((line) => line.split(":")) : [];
}

/** The file itself, or a directory above it or above the link to it; undefined: the user has the permission. */
function obstacleFor(user: User, path: string, permission: number): string | undefined {
  // Such as /dev/stdout, which is another file for each process.
  if (path.startsWith("/dev/")) return undefined;
  const real = readCall("realpath", path);
  const directories = [readCall("realpath", dirname(path)), dirname(real)].flatMap(withParents);
  const lacks = (one: string, wanted: number): boolean => {
    const stats = statsOf(one);
    return stats !== undefined && (permissionsOf(user, stats) & wanted) === 0;
  };
  return directories.find((one) => lacks(one, MAY.enter)) ?? (lacks(real, permission) ? real : undefined);
}

function withParents(directory: string): readonly string[] {
  return directory === dirname(directory) ? [directory] : [...withParents(dirname(directory)), directory];
}

function permissionsOf({ uid, gids }: User, stats: FileStats): number {
  return stats.mode >> (stats.uid === uid ? 6 : gids.includes(stats.gid) ? 3 : 0);
}

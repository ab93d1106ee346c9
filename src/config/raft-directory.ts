import { dirname, join, relative, resolve } from "node:path";
import { pathExists, readCall } from "../disk/index.ts";

/** The directory of the Raft log and snapshots, unless `raft.data_dir` is set. */
export function defaultRaftDirectory(dataDir: string): string {
  return join(dataDir, "raft");
}

/**
 * Why this directory cannot hold the log and snapshots, if so. A corrupt one is quarantined by renaming it, so it must
 * be renamable.
 */
export function raftDirectoryError(raftDir: string, dataDir: string): string | undefined {
  if (!relative(resolve(raftDir), resolve(dataDir)).startsWith(".."))
    return `must not be data_dir (${dataDir}) or one of its parents: use a separate directory`;
  if (!pathExists(raftDir)) return undefined;
  const isInUse = pathExists(join(raftDir, "raft.db"));
  const isOtherDisk = readCall("stat", raftDir).dev !== readCall("stat", dirname(resolve(raftDir))).dev;
  // Data that is already in a mount point on the same disk must still open.
  if (!isOtherDisk && (isInUse || !isInMountTable(raftDir))) return undefined;
  const move = isInUse ? ", and move the existing files there" : "";
  return `must not be a mount point, which cannot be renamed if its data is corrupt: use ${defaultRaftDirectory(raftDir)}${move}`;
}

/** Two container volumes may be on one device. Then only the kernel's mount table shows the mount point. */
function isInMountTable(directory: string): boolean {
  const list = "/proc/self/mountinfo";
  return (
    pathExists(list) &&
    mountPoints(new TextDecoder().decode(readCall("readFile", list))).includes(readCall("realpath", directory))
  );
}

/** The fifth field of each line, where spaces and backslashes are octal numbers. */
export function mountPoints(mountinfo: string): readonly string[] {
  return mountinfo
    .split("\n")
    .map((line) =>
      (line.split(" ")[4] ?? "").replaceAll(/\\(\d{3})/g, (_, code: string) =>
        String.fromCharCode(Number.parseInt(code, 8)),
      ),
    );
}

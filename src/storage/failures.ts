import { closeSync, fsyncSync, openSync, rmSync, statfsSync, statSync, writeSync, type StatsFs } from "node:fs";
import { SQLiteError } from "bun:sqlite";
import { messageOf } from "../base/index.ts";
import type { StorageFailure } from "../node/index.ts";

/**
 * The machine does not let this process work (memory, descriptors, a foreign lock). The data is intact: exit and start
 * again.
 */
export class EnvironmentFailure extends Error {
  override readonly name = "EnvironmentFailure";
}

export type DiskFailure = StorageFailure | { readonly kind: "environment"; readonly message: string };

/** SQLite codes that say "not now", never "not true". */
const ENVIRONMENT_CODES = /^SQLITE_(BUSY|LOCKED|NOMEM|CANTOPEN|IOERR_NOMEM)/;
/** Codes that a quota, a file-size limit or a full disk can cause as well as a broken disk. */
const MAYBE_FULL_CODES = /^SQLITE_IOERR_(WRITE|SHMSIZE|SHMOPEN|TRUNCATE)/;
/** Failed syncs. After one it is unknown which data are on the disk, whatever the cause was. */
const SYNC_CODES = /^SQLITE_IOERR_(DIR_)?FSYNC/;
export const FULL_ERRNOS = new Set(["ENOSPC", "EDQUOT", "EFBIG"]);
const ENVIRONMENT_ERRNOS = new Set(["EMFILE", "ENFILE", "ENOMEM", "EACCES", "EPERM", "EROFS", "EBUSY"]);

const PROBE_BYTES = 64 * 1024;

export function errnoOf(cause: unknown): string | undefined {
  if (!(cause instanceof Error) || !("code" in cause)) return undefined;
  return typeof cause.code === "string" ? cause.code : undefined;
}

/**
 * Finds the meaning of a failed operation on a database in `dir`. An unknown error counts as lost data. `offsets` are
 * the sizes of the written files, because a limit on the size of files can only be recognised there.
 */
export function classifyFailure(cause: unknown, dir: string, offsets: readonly number[] = []): DiskFailure {
  const code = errnoOf(cause) ?? "";
  // The message of a system call begins with its code, and that of SQLite does not.
  const message = messageOf(cause).startsWith(code) ? messageOf(cause) : `${code}: ${messageOf(cause)}`;
  if (code === "SQLITE_FULL" || FULL_ERRNOS.has(code)) return { kind: "full", message };
  if (cause instanceof SQLiteError && ENVIRONMENT_CODES.test(code)) return { kind: "environment", message };
  if (!(cause instanceof SQLiteError) && ENVIRONMENT_ERRNOS.has(code)) return { kind: "environment", message };
  if (MAYBE_FULL_CODES.test(code)) {
    const errno = probe(dir, offsets);
    if (errno !== undefined)
      return { kind: "full", message: `${message} (a probe file in the directory met ${errno})` };
  }
  const errno = SYNC_CODES.test(code) ? probe(dir, offsets) : undefined;
  return { kind: "untrusted", message: errno === undefined ? message : `${message}: ${fullAtSync(errno)}` };
}

function fullAtSync(errno: string): string {
  return (
    `the disk was full (${errno}) when it had to keep what it had taken already. Free some space first; a file system that finds out ` +
    "so late, such as NFS with a quota, can lose data again"
  );
}

/** bun:sqlite does not tell the errno, so a file in the same folder is written and synced to learn it. */
function probe(dir: string, offsets: readonly number[]): string | undefined {
  const path = `${dir}/space.probe`;
  try {
    const fd = openSync(path, "w", 0o600);
    try {
      const bytes = new Uint8Array(PROBE_BYTES).fill(1);
      for (const offset of [0, ...offsets]) writeSync(fd, bytes, 0, bytes.length, offset);
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
    return undefined;
  } catch (cause) {
    const errno = errnoOf(cause);
    return errno !== undefined && FULL_ERRNOS.has(errno) ? errno : undefined;
  } finally {
    rmSync(path, { force: true });
  }
}

export function freeBytes(dir: string): number {
  return freeIn(statfsSync(dir));
}

/**
 * Some network file systems do not tell their size: they have no limit until a write meets it. Without a free inode no
 * new file can be made, however many bytes are free.
 */
export function freeIn({ blocks, bavail, bsize, files, ffree }: StatsFs): number {
  if (files > 0 && ffree === 0) return 0;
  return blocks === 0 ? Number.MAX_SAFE_INTEGER : bavail * bsize;
}

export function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}

import { cpSync, existsSync, mkdirSync, rmSync } from "node:fs";
import { cp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { codeOf, err, messageOf, type LogIndex, type Result } from "../../base/index.ts";
import type { Identity, LogStore, SnapshotStore, StoredState } from "../../node/index.ts";
import type { Entry } from "../../raft/index.ts";
import { lockFolder, openStores, storePaths, type StorePaths } from "../../storage/index.ts";
import { mintBootId } from "../identity.ts";
import { randomHex } from "../random-hex.ts";
import { unfinished } from "../unfinished.ts";

export interface CopyOptions {
  /** Read a directory even if it fails its checks. Its newest writes may be missing. */
  readonly acceptLoss: boolean;
  /** The copy is made beside this path. Missing: beside the directory. */
  readonly beside?: string;
}

/** The contents of a data directory. Valid while `use` runs. */
export interface DirectoryContents {
  readonly identity: Identity;
  readonly stored: StoredState;
  readonly snapshots: SnapshotStore;
  /** Calls `use` with the entries `[from, to]` of the log, in order. Returns an error message, if any. */
  readonly eachEntry: (from: LogIndex, to: LogIndex, use: (entry: Entry) => void) => Promise<string | undefined>;
}

/** Size of the entries that are read at once. */
const READ_BYTES = 4 * 1024 * 1024;

/**
 * Opens a copy of a stopped agent's data directory, so that the original does not change. The error is a message for
 * the operator.
 */
export async function withDirectoryCopy<T>(
  folder: string,
  trust: CopyOptions,
  use: (contents: DirectoryContents) => Promise<Result<T, string>>,
): Promise<Result<T, string>> {
  const paths = storePaths({ dataDir: folder });
  if (!existsSync(paths.folder)) {
    const hint = existsSync(folder)
      ? `. If raft.data_dir names the directory of its log: ln -s THAT_DIRECTORY ${paths.folder}`
      : "";
    return err(`${folder} is not a data directory of Konsul: there is no ${paths.folder}${hint}`);
  }
  // A directory in use would change while it is copied.
  const lock = existsSync(paths.lock) ? lockFolder(folder, paths.lock) : undefined;
  if (lock?.ok === false) return err(lock.error);
  let copied: Copied | undefined;
  try {
    // The directory's disk may be full, and that may be why it is read.
    const places = [dirname(trust.beside ?? folder), tmpdir()];
    copied = await copyTo(places, paths);
    // The witness file has the untrusted marker and the number of the newest transaction.
    if (trust.acceptLoss) rmSync(storePaths({ dataDir: copied.path }).witness, { force: true });
    return await read({ folder, copy: copied.path, trust }, use);
  } catch (cause) {
    const advice = isFull(cause) ? ". Set TMPDIR to a directory on a disk with more space" : "";
    return err(`Cannot copy ${folder}: ${messageOf(cause)}${advice}`);
  } finally {
    if (lock?.ok === true) lock.value.release();
    copied?.remove();
  }
}

interface Copied {
  readonly path: string;
  readonly remove: () => void;
}

/** Copies the files into a new directory in the first of these places that has the space. */
async function copyTo([place = "", ...others]: readonly string[], paths: StorePaths): Promise<Copied> {
  const path = join(place, `.konsul-recover-${randomHex(8)}`);
  const copy = unfinished(path);
  try {
    mkdirSync(path, { mode: 0o700 });
    const to = storePaths({ dataDir: path });
    // If the log has its own disk, the operator may have made `raft` a symbolic link.
    await cp(paths.folder, to.folder, { recursive: true, dereference: true });
    if (existsSync(paths.member)) cpSync(paths.member, to.member);
    return { path, remove: () => copy.remove() };
  } catch (cause) {
    copy.remove();
    if (others.length === 0 || !isFull(cause)) throw cause;
    return copyTo(others, paths);
  }
}

function isFull(cause: unknown): boolean {
  return ["ENOSPC", "EDQUOT"].includes(codeOf(cause));
}

async function read<T>(
  { folder, copy, trust }: { readonly folder: string; readonly copy: string; readonly trust: CopyOptions },
  use: (contents: DirectoryContents) => Promise<Result<T, string>>,
): Promise<Result<T, string>> {
  const { acceptLoss } = trust;
  const stores = await openStores({ dataDir: copy, boot: mintBootId(), reserveBytes: 0, acceptLoss });
  if (stores.kind !== "opened") {
    const hint =
      stores.kind === "untrusted" && !acceptLoss
        ? ". With --accept-loss the readable part is used anyway: the newest writes may be missing"
        : "";
    return err(`The data in ${folder} cannot be used: ${stores.message.replaceAll(copy, folder)}${hint}`);
  }
  const { log, snapshots } = stores;
  try {
    const stored = log.initial;
    if (stored.identity === undefined) return err(`${folder} belongs to no cluster: there is nothing in it to read`);
    const eachEntry = eachEntryOf.bind(undefined, log);
    return await use({ identity: stored.identity, stored, snapshots, eachEntry });
  } finally {
    await new Promise<void>((resolve) => log.close(resolve));
    await new Promise<void>((resolve) => snapshots.close(resolve));
  }
}

async function eachEntryOf(
  log: LogStore,
  from: LogIndex,
  to: LogIndex,
  use: (entry: Entry) => void,
): Promise<string | undefined> {
  for (let next = from; next <= to;) {
    const range = { from: next, to: to + 1, bytesMax: READ_BYTES };
    const part = await new Promise<Parameters<Parameters<LogStore["read"]>[1]>[0]>((resolve) => {
      log.read(range, resolve);
    });
    if (!part.ok) return part.error.message;
    if (part.value.length === 0) return `entry ${next} is missing`;
    for (const entry of part.value) use(entry);
    next += part.value.length;
  }
  return undefined;
}

// The steps of the directory store. They block, so they run in its thread. None leaves a file open.
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { codeOf } from "../../base/index.ts";
import { namesIn } from "./directory-names.ts";
import { DirectoryPages, type NameQuery } from "./directory-pages.ts";

const TEMPORARY = /^\.konsul-.*\.tmp$/;
/** A put that has written nothing for this long has lost its process. If it has not, it fails. */
const STALE_MS = 3_600_000;
const PUBLISH_ATTEMPTS = 5;
const MISSING = ["ENOENT", "ENOTDIR"];

export type Entry =
  | { readonly kind: "file"; readonly sizeBytes: number; readonly version: string }
  | { readonly kind: "directory" | "none" };

const pages = new DirectoryPages(visibleNamesIn);

/** A file that cannot be removed must not stop the backups. */
export function removeStaleFiles(root: string, now: number): void {
  try {
    for (const name of namesIn(root))
      if (TEMPORARY.test(name) && now - (statsOf(join(root, name))?.mtimeMs ?? now) > STALE_MS)
        discard(join(root, name));
  } catch {
    // The next sweep tries again.
  }
}

export function discard(file: string): void {
  fs.rmSync(file, { force: true });
}

/** Only the first part creates the file, so a file that was removed meanwhile is never published without its start. */
export function writePart(file: string, bytes: Uint8Array, offset: number): void {
  withFile(file, offset === 0 ? "wx" : "r+", (descriptor) => {
    for (let done = 0; done < bytes.length;)
      done += fs.writeSync(descriptor, bytes, done, bytes.length - done, offset + done);
    fs.fsyncSync(descriptor);
  });
}

/** Renames a synced file to `name` below the root, durably. Creates the directories between them, but never the root. */
export function publish(file: string, root: string, name: string): void {
  const directories = directoriesOf(root, name);
  pages.forget();
  for (let attempt = 1; ; attempt++) {
    try {
      for (const directory of directories) unless(["EEXIST"], () => createDirectory(directory));
      inheritOwner(file, directories.at(-1) ?? root);
      fs.renameSync(file, join(root, name));
      break;
    } catch (cause) {
      // Another process may have removed a directory that was still empty.
      if (codeOf(cause) !== "ENOENT" || attempt === PUBLISH_ATTEMPTS) throw cause;
    }
  }
  for (const directory of [root, ...directories].toReversed()) syncDirectory(directory);
}

function createDirectory(directory: string): void {
  fs.mkdirSync(directory, 0o750);
  inheritOwner(directory, dirname(directory));
}

/** What root creates gets the owner of its directory, so that the servers can read it whatever the umask. */
function inheritOwner(path: string, directory: string): void {
  if (process.geteuid?.() !== 0) return;
  const { uid, gid } = fs.statSync(directory);
  // Some network file systems choose the owner themselves.
  unless(["EPERM", "EACCES", "EINVAL", "ENOTSUP", "ENOSYS"], () => fs.lchownSync(path, uid, gid));
}

/** Also removes the directories that this leaves empty. */
export function remove(root: string, name: string): void {
  const file = join(root, name);
  try {
    fs.unlinkSync(file);
  } catch (cause) {
    if (codeOf(cause) === "ENOENT") return;
    throw cause;
  }
  // Objects are deleted in an order that leaves no gap, which a power failure must not change.
  syncDirectory(dirname(file));
  try {
    for (const directory of directoriesOf(root, name).toReversed()) fs.rmdirSync(directory);
  } catch {
    // It has other files.
  }
}

export function readPart(
  file: string,
  offset: number,
  bytesMax: number,
): { readonly bytes: Uint8Array; readonly sizeBytes: number; readonly modifiedAt: number } {
  return withFile(file, "r", (descriptor) => {
    const { size, mtimeMs } = fs.fstatSync(descriptor);
    const buffer = new Uint8Array(Math.max(0, Math.min(bytesMax, size - offset)));
    const bytesRead = fs.readSync(descriptor, buffer, 0, buffer.length, offset);
    return { bytes: buffer.subarray(0, bytesRead), sizeBytes: size, modifiedAt: mtimeMs };
  });
}

export function firstNames(directory: string, query: NameQuery): readonly string[] {
  return pages.page(directory, query);
}

/** At any depth. */
export function hasFiles(directory: string): boolean {
  return visibleNamesIn(directory).some((name) => {
    const { kind } = entryOf(join(directory, name));
    return kind === "file" || (kind === "directory" && hasFiles(join(directory, name)));
  });
}

export function entriesOf(directory: string, names: readonly string[]): readonly (Entry & { readonly name: string })[] {
  return names.map((name) => ({ name, ...entryOf(join(directory, name)) }));
}

export function entryOf(path: string): Entry {
  const stats = statsOf(path);
  // A put brings another inode, also within one tick of the file system's clock.
  if (stats?.isFile() === true)
    return { kind: "file", sizeBytes: stats.size, version: `${stats.ino} ${stats.mtimeMs}` };
  return { kind: stats?.isDirectory() === true ? "directory" : "none" };
}

/** Without hidden files and the file system's own directories, which may be unreadable. */
function* visibleNamesIn(directory: string): Generator<string, void> {
  try {
    for (const name of namesIn(directory)) if (!name.startsWith(".") && name !== "lost+found") yield name;
  } catch (cause) {
    if (!MISSING.includes(codeOf(cause))) throw cause;
  }
}

function statsOf(path: string): fs.Stats | undefined {
  return unless(MISSING, () => fs.statSync(path));
}

/** From the top, without the root. */
function directoriesOf(root: string, name: string): readonly string[] {
  const parts = name.split("/").slice(0, -1);
  return parts.map((_, at) => join(root, ...parts.slice(0, at + 1)));
}

function syncDirectory(directory: string): void {
  // Some network file systems cannot sync a directory, and do not need it.
  unless(["ENOENT", "EINVAL", "ENOTSUP"], () => withFile(directory, "r", fs.fsyncSync));
}

function withFile<T>(path: string, flags: string, use: (descriptor: number) => T): T {
  const descriptor = fs.openSync(path, flags, 0o640);
  try {
    return use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

function unless<T>(codes: readonly string[], work: () => T): T | undefined {
  try {
    return work();
  } catch (cause) {
    if (codes.includes(codeOf(cause))) return undefined;
    throw cause;
  }
}

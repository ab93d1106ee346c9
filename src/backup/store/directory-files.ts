// The steps of the directory store. None leaves a file open, so a caller may stop waiting for any of them.
import type { Stats } from "node:fs";
import { mkdir, open, readdir, rename, rm, rmdir, stat, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";

const TEMPORARY = /^\.konsul-.*\.tmp$/;
/** A put that has written nothing for this long has lost its process. If it has not, it fails. */
const STALE_MS = 3_600_000;
const PUBLISH_ATTEMPTS = 5;

export function codeOf(cause: unknown): string {
  return cause instanceof Error && "code" in cause ? String(cause.code) : "";
}

/** All temporary files lie in the root, where one listing finds the stale ones. */
export function temporaryFileIn(root: string): string {
  return join(root, `.konsul-${crypto.randomUUID()}.tmp`);
}

export async function removeStaleFiles(root: string, now: number): Promise<void> {
  for (const name of (await readdir(root)).filter((one) => TEMPORARY.test(one))) {
    const stats = await statsOf(join(root, name));
    if (stats !== undefined && now - stats.mtimeMs > STALE_MS) await rm(join(root, name), { force: true });
  }
}

/** Only the first part creates the file, so a file that was removed meanwhile is never published without its start. */
export async function writePart(file: string, bytes: Uint8Array, offset: number): Promise<void> {
  await using handle = await open(file, offset === 0 ? "wx" : "r+", 0o640);
  for (let done = 0; done < bytes.length;)
    done += (await handle.write(bytes, done, bytes.length - done, offset + done)).bytesWritten;
  await handle.sync();
}

/** Renames a synced file to `name` below the root, durably. Creates the directories between them, but never the root. */
export async function publish(file: string, root: string, name: string): Promise<void> {
  const directories = directoriesOf(root, name);
  for (let attempt = 1; ; attempt++) {
    try {
      for (const directory of directories) await mkdir(directory, 0o750).catch(unless("EEXIST"));
      await rename(file, join(root, name));
      break;
    } catch (cause) {
      // Another process may have removed a directory that was still empty.
      if (codeOf(cause) !== "ENOENT" || attempt === PUBLISH_ATTEMPTS) throw cause;
    }
  }
  for (const directory of [root, ...directories].toReversed()) await syncDirectory(directory);
}

/** Also removes the directories that this leaves empty. */
export async function remove(root: string, name: string): Promise<void> {
  const file = join(root, name);
  if ((await unlink(file).then(() => true, unless("ENOENT"))) === undefined) return;
  // Objects are deleted in an order that leaves no gap, which a power failure must not change.
  await syncDirectory(dirname(file));
  try {
    for (const directory of directoriesOf(root, name).toReversed()) await rmdir(directory);
  } catch {
    // It has other files.
  }
}

export async function readPart(
  file: string,
  offset: number,
  bytesMax: number,
): Promise<{ readonly bytes: Uint8Array; readonly stats: Stats }> {
  await using handle = await open(file, "r");
  const stats = await handle.stat();
  const buffer = new Uint8Array(Math.max(0, Math.min(bytesMax, stats.size - offset)));
  const { bytesRead } = await handle.read(buffer, 0, buffer.length, offset);
  return { bytes: buffer.subarray(0, bytesRead), stats };
}

/** Without hidden files and the file system's own directories, which may be unreadable. */
export async function namesIn(directory: string): Promise<readonly string[]> {
  const names = (await readdir(directory).catch(unless("ENOENT", "ENOTDIR"))) ?? [];
  return names.filter((name) => !name.startsWith(".") && name !== "lost+found");
}

export async function statsOf(path: string): Promise<Stats | undefined> {
  return stat(path).catch(unless("ENOENT", "ENOTDIR"));
}

/** From the top, without the root. */
function directoriesOf(root: string, name: string): readonly string[] {
  const parts = name.split("/").slice(0, -1);
  return parts.map((_, at) => join(root, ...parts.slice(0, at + 1)));
}

async function syncDirectory(directory: string): Promise<void> {
  await using handle = await open(directory, "r").catch(unless("ENOENT"));
  // Some network file systems cannot sync a directory, and do not need it.
  await handle?.sync().catch(unless("EINVAL", "ENOTSUP"));
}

function unless(...codes: readonly string[]): (cause: unknown) => undefined {
  return (cause) => {
    if (!codes.includes(codeOf(cause))) throw cause;
  };
}

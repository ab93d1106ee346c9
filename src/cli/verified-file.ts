import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  openSync,
  readlinkSync,
  realpathSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { CommandFailed } from "./errors.ts";
import { write } from "./terminal/standard-output.ts";

const STANDARD_OUTPUT = 1;

interface Terms<T> {
  /** Reads the written file back. @throws CommandFailed if it is not whole */
  readonly check: (part: string) => Promise<T>;
  /** Gives the checked file its name. */
  readonly name: (part: string, file: string) => Promise<void> | void;
}

/**
 * Writes a file beside its place, reads it back, and only then gives it its name: a failure at any step leaves the file
 * as it was. @throws CommandFailed
 */
export async function writeVerified<T>(file: string, chunks: AsyncIterable<Uint8Array>, terms: Terms<T>): Promise<T> {
  try {
    if (isStream(file)) return await writeBeside(file, tmpdir(), { chunks, ...terms });
    const place = ledTo(file);
    const written = await writeBeside(place, dirname(place), { chunks, ...terms });
    syncFolderOf(place);
    return written;
  } catch (cause) {
    if (cause instanceof Error && "syscall" in cause) throw unwritable(file, cause);
    throw cause;
  }
}

async function writeBeside<T>(
  file: string,
  folder: string,
  { chunks, check, name }: Terms<T> & { readonly chunks: AsyncIterable<Uint8Array> },
): Promise<T> {
  // A random name, because another command may save to the same file at the same time.
  const part = join(folder, `${basename(file)}.part-${crypto.randomUUID()}`);
  const { unfinished } = await import("../agent/index.ts");
  const half = unfinished(part);
  try {
    await fill(openSync(part, "wx", 0o600), chunks);
    const checked = await check(part);
    await name(part, file);
    return checked;
  } finally {
    half.remove();
  }
}

/** Whether a name such as /dev/stdout leads to where standard output goes. Messages then need another place. */
export function isStandardOutput(file: string): boolean {
  const [found, output] = [statSync(file, { throwIfNoEntry: false }), fstatSync(STANDARD_OUTPUT)];
  return found?.ino === output.ino && found.dev === output.dev;
}

/** Whether the name is that of a device, a pipe or standard output: no file can take its place. */
function isStream(file: string): boolean {
  const found = statSync(file, { throwIfNoEntry: false });
  return found !== undefined && ((!found.isFile() && !found.isDirectory()) || isStandardOutput(file));
}

/** The file behind links, which may be on another disk, and may not be there yet. */
function ledTo(file: string): string {
  if (existsSync(file)) return realpathSync(file);
  const isLink = lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink ? ledTo(resolve(realpathSync(dirname(file)), readlinkSync(file))) : file;
}

/** Puts a checked file in the place of an older one. A device or pipe gets the bytes, and stays. */
export async function replaceFile(part: string, file: string): Promise<void> {
  if (!isStream(file)) return renameSync(part, file);
  const bytes = Bun.file(part).stream();
  if (!isStandardOutput(file)) return fill(openSync(file, "w"), bytes, false);
  for await (const chunk of bytes) await write(chunk);
}

/** `writeSync` might write only a part of a chunk. */
async function fill(fd: number, chunks: AsyncIterable<Uint8Array>, isFile = true): Promise<void> {
  try {
    for await (const chunk of chunks) writeFileSync(fd, chunk);
    if (isFile) fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

function unwritable(file: string, { message }: Error): CommandFailed {
  const folder = dirname(resolve(file));
  return new CommandFailed(`Cannot write ${file}: ${existsSync(folder) ? message : `there is no folder ${folder}`}`);
}

/** Only then the name outlives a power cut. */
function syncFolderOf(file: string): void {
  const fd = openSync(dirname(resolve(file)), "r");
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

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
import { isSystemError, temporaryFileError } from "./system-error.ts";
import { write } from "./terminal/standard-output.ts";

const STANDARD_OUTPUT = 1;

interface VerifyOptions<T> {
  /** Reads the temporary file back. @throws CommandFailed if it is corrupt */
  readonly check: (part: string) => Promise<T>;
  /** Moves the verified file to its final name. */
  readonly name: (part: string, file: string) => Promise<void> | void;
}

/**
 * Writes a temporary file beside the target, verifies it, and only then renames it, so a failure at any step leaves the
 * target unchanged. @throws CommandFailed
 */
export async function writeVerified<T>(
  file: string,
  chunks: AsyncIterable<Uint8Array>,
  options: VerifyOptions<T>,
): Promise<T> {
  try {
    if (isStream(file)) return await writeThroughTemporary(file, { chunks, ...options });
    const target = resolveLinks(file);
    const written = await writeBeside(target, dirname(target), { chunks, ...options });
    syncDirectoryOf(target);
    return written;
  } catch (cause) {
    if (isSystemError(cause)) throw unwritable(file, cause);
    throw cause;
  }
}

/** An error before the verified bytes go to the stream is one of the temporary directory. */
async function writeThroughTemporary<T>(
  file: string,
  options: VerifyOptions<T> & { readonly chunks: AsyncIterable<Uint8Array> },
): Promise<T> {
  let isVerified = false;
  const name = async (part: string): Promise<void> => {
    isVerified = true;
    await options.name(part, file);
  };
  return writeBeside(file, tmpdir(), { ...options, name }).catch((cause: unknown) => {
    throw isVerified ? cause : temporaryFileError(cause);
  });
}

async function writeBeside<T>(
  file: string,
  directory: string,
  { chunks, check, name }: VerifyOptions<T> & { readonly chunks: AsyncIterable<Uint8Array> },
): Promise<T> {
  // A random name, because another command may save to the same file at the same time.
  const part = join(directory, `${basename(file)}.part-${crypto.randomUUID()}`);
  const { unfinished } = await import("../agent/index.ts");
  const temporary = unfinished(part);
  try {
    await fill(openSync(part, "wx", 0o600), chunks);
    const checked = await check(part);
    await name(part, file);
    return checked;
  } finally {
    temporary.remove();
  }
}

/** Whether a path such as /dev/stdout is standard output. Messages must then go elsewhere. */
export function isStandardOutput(file: string): boolean {
  const [found, output] = [statSync(file, { throwIfNoEntry: false }), fstatSync(STANDARD_OUTPUT)];
  return found?.ino === output.ino && found.dev === output.dev;
}

/** Whether the path is a device, a pipe or standard output, which a rename must not replace. */
function isStream(file: string): boolean {
  const found = statSync(file, { throwIfNoEntry: false });
  return found !== undefined && ((!found.isFile() && !found.isDirectory()) || isStandardOutput(file));
}

/** The target of symbolic links, which may be on another disk and may not exist yet. */
function resolveLinks(file: string): string {
  if (existsSync(file)) return realpathSync(file);
  const isLink = lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink ? resolveLinks(resolve(realpathSync(dirname(file)), readlinkSync(file))) : file;
}

/** Replaces a file with the verified one. A device or pipe receives the bytes instead. */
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
  const directory = dirname(resolve(file));
  return new CommandFailed(
    `Cannot write ${file}: ${existsSync(directory) ? message : `the directory ${directory} does not exist`}`,
  );
}

/** Makes the rename survive a power failure. */
function syncDirectoryOf(file: string): void {
  const fd = openSync(dirname(resolve(file)), "r");
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

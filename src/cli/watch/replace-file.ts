import { messageOf } from "../../base/index.ts";
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  type Stats,
} from "node:fs";
import { dirname, resolve } from "node:path";
import { CommandFailed } from "../errors.ts";
import { copyAccessList } from "./access-list.ts";

export function hasContent(output: string, bytes: Uint8Array): boolean {
  const isFile = statSync(output, { throwIfNoEntry: false })?.isFile() === true;
  return isFile && readFileSync(output).equals(bytes);
}

/** A reader sees the old file or the new one, never a partial one. @throws CommandFailed */
export function replace(output: string, bytes: Uint8Array): void {
  try {
    mkdirSync(dirname(output), { recursive: true });
    const now = statSync(output, { throwIfNoEntry: false });
    if (now !== undefined && !now.isFile()) writeFileSync(output, bytes);
    else {
      const file = targetOf(output);
      replaceFile(file, { bytes, now, part: `${file}.part-${crypto.randomUUID()}`, flush: true });
    }
  } catch (cause) {
    throw new CommandFailed(`Cannot write ${output}: ${messageOf(cause)}`);
  }
}

/** Where symbolic links lead, also if nothing is there yet. A link may lead into a private directory on purpose. */
function targetOf(path: string): string {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return path;
  return targetOf(resolve(realpathSync(dirname(path)), readlinkSync(path)));
}

interface Replacement {
  readonly bytes: Uint8Array;
  /** The present file; undefined: there is none. */
  readonly now: Stats | undefined;
  /** The name of the unfinished file, in the same directory. */
  readonly part: string | Buffer;
  /** Whether the content is synced to disk before it gets its name, so that a power cut leaves no file of zeros. */
  readonly flush?: boolean;
}

/** The file keeps its owner, mode and access control list, so that only the same users can read it. */
export function replaceFile(file: string | Buffer, { bytes, now, part, flush = false }: Replacement): void {
  try {
    writeFileSync(part, bytes, { flag: "wx", mode: now === undefined ? 0o666 : 0o600, flush });
    try {
      if (now !== undefined) {
        chownSync(part, now.uid, now.gid);
        copyAccessList(file, part);
        chmodSync(part, now.mode & 0o777);
      }
      renameSync(part, file);
    } catch {
      // A single file that is mounted into a container cannot be replaced, nor can a file be given to another user.
      writeFileSync(file, bytes, { flush });
    }
  } finally {
    rmSync(part, { force: true });
  }
}

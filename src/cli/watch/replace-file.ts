import { messageOf } from "../../base/index.ts";
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  type Stats,
} from "node:fs";
import { dirname } from "node:path";
import { CommandFailed } from "../errors.ts";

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
    else replaceFile(now === undefined ? output : realpathSync(output), { bytes, now });
  } catch (cause) {
    throw new CommandFailed(`Cannot write ${output}: ${messageOf(cause)}`);
  }
}

/** The file keeps its owner and mode, so that only the same users can read it. */
function replaceFile(
  file: string,
  { bytes, now }: { readonly bytes: Uint8Array; readonly now: Stats | undefined },
): void {
  const part = `${file}.part-${crypto.randomUUID()}`;
  try {
    writeFileSync(part, bytes, now === undefined ? {} : { mode: 0o600 });
    try {
      if (now !== undefined) {
        chownSync(part, now.uid, now.gid);
        chmodSync(part, now.mode);
      }
      renameSync(part, file);
    } catch {
      // A single file that is mounted into a container cannot be replaced, nor can a file be given to another user.
      writeFileSync(file, bytes);
    }
  } finally {
    rmSync(part, { force: true });
  }
}

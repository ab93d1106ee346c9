import { mkdirSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { messageOf, utf8 } from "../../base/index.ts";
import { CommandFailed } from "../errors.ts";
import { replaceFile, writeVerified } from "../verified-file.ts";

/**
 * Replaces a file atomically, with mode 0600, and creates its directory. `content` is called only when the file is known
 * to be writable, so that no token is created that cannot be kept. @throws CommandFailed
 */
export async function writePrivateFile(
  file: string,
  content: () => Promise<string> | string,
  directoryMode = 0o755,
): Promise<void> {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: directoryMode });
    if (statSync(file, { throwIfNoEntry: false })?.isDirectory() === true) throw new Error("it is a directory");
  } catch (cause) {
    throw new CommandFailed(`Cannot write ${file}: ${messageOf(cause)}`);
  }
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield utf8(await content());
  }
  await writeVerified(file, chunks(), { check: async () => undefined, name: replaceFile });
}

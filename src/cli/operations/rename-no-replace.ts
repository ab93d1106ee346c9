import { existsSync, linkSync, renameSync } from "node:fs";
import { CommandFailed } from "../errors.ts";

/**
 * Gives a finished file its name, without overwriting another file: making a link fails if the name exists. On file
 * systems without links the file is renamed instead. Any other error makes the renaming fail, too.
 */
export function renameNoReplace(part: string, file: string, link: (from: string, to: string) => void = linkSync): void {
  try {
    link(part, file);
  } catch (cause) {
    const isThere = cause instanceof Error && "code" in cause && cause.code === "EEXIST";
    if (isThere || existsSync(file)) {
      throw new CommandFailed(`${file} exists by now, and is not overwritten: name another file`);
    }
    renameSync(part, file);
  }
}

import { existsSync, linkSync, renameSync } from "node:fs";
import { codeOf } from "../../base/index.ts";
import { CommandFailed } from "../errors.ts";

/**
 * Renames a file without overwriting another, by a hard link, which fails if the name exists. On file systems without
 * links it falls back to a rename, which also reports any other error.
 */
export function renameNoReplace(part: string, file: string, link: (from: string, to: string) => void = linkSync): void {
  try {
    link(part, file);
  } catch (cause) {
    const exists = codeOf(cause) === "EEXIST";
    if (exists || existsSync(file)) {
      throw new CommandFailed(`${file} was created meanwhile and will not be overwritten: choose another name`);
    }
    renameSync(part, file);
  }
}

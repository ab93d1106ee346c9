import { closeSync, fsyncSync, mkdirSync, openSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { codeOf, messageOf } from "../base/index.ts";
import { CommandFailed } from "./errors.ts";

export interface NewFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/**
 * Writes all files or none. Never overwrites a file, as a lost key cannot be restored. @throws CommandFailed with a
 * remedy
 */
export function writeNewFiles(files: readonly NewFile[], remedy: string): void {
  const created: string[] = [];
  for (const { path, text, mode } of files) {
    try {
      mkdirSync(dirname(path), { recursive: true });
      const fd = openSync(path, "wx", mode);
      created.push(path);
      try {
        writeFileSync(fd, text);
        fsyncSync(fd);
      } finally {
        closeSync(fd);
      }
    } catch (cause) {
      for (const file of created) rmSync(file, { force: true });
      const exists = codeOf(cause) === "EEXIST";
      const why = exists ? "it already exists and will not be overwritten" : messageOf(cause);
      throw new CommandFailed(`Cannot write ${path}: ${why}. ${remedy}`);
    }
  }
}

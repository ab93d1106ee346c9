import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../base/index.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { writeNewFiles } from "../new-files.ts";
import { printResult } from "../terminal/output.ts";

/** Writes these texts by their file names, for their owner alone, and prints the paths. @throws CommandFailed */
export function writePrivateFiles(args: ParsedArgs, directory: string, texts: Readonly<Record<string, string>>): void {
  const remedy = "Choose another directory with --out";
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  } catch (cause) {
    throw new CommandFailed(`Cannot create the directory ${directory}: ${messageOf(cause)}. ${remedy}`);
  }
  const files = Object.entries(texts).map(([name, text]) => ({ path: join(directory, name), text, mode: 0o600 }));
  writeNewFiles(files, remedy);
  const paths = files.map(({ path }) => path);
  printResult(args, { files: paths }, { text: paths.join("\n") });
}

import { truth, type Flag } from "./declaration.ts";
import type { Words } from "./words.ts";

/** Of the commands that run another one. */
export const SHELL: Flag = truth("runs the command by a shell, that of SHELL or /bin/sh; true by default");

/** The command that the arguments mean. A shell gets them as one line, as in Consul. */
export function lineOf(words: Words, command: readonly string[]): readonly string[] {
  const isPlain = words.one("shell") !== undefined && !words.has("shell");
  return isPlain ? command : byShell(command.join(" "));
}

export function byShell(line: string): readonly string[] {
  const shell = process.env["SHELL"] ?? "";
  return [shell === "" ? "/bin/sh" : shell, "-c", line];
}

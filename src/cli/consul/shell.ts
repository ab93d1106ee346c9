import { truth, type Flag } from "./declaration.ts";
import type { Words } from "./words.ts";

/** For commands that run a child process. */
export const SHELL: Flag = truth("runs the command in $SHELL or /bin/sh; true by default");

/** The child's argv. A shell gets the arguments as one string, as in Consul. */
export function lineOf(words: Words, command: readonly string[]): readonly string[] {
  const isPlain = words.one("shell") !== undefined && !words.has("shell");
  return isPlain ? command : byShell(command.join(" "));
}

export function byShell(line: string): readonly string[] {
  const shell = process.env["SHELL"] ?? "";
  return [shell === "" ? "/bin/sh" : shell, "-c", line];
}

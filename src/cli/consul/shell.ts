import { boolean, type Flag } from "./declaration.ts";
import type { Args } from "./args.ts";

/** For commands that run a child process. */
export const SHELL: Flag = boolean("runs the command in $SHELL or /bin/sh; true by default");

/** The child's argv. A shell gets the arguments as one string, as in Consul. */
export function childArgv(args: Args, command: readonly string[]): readonly string[] {
  const isPlain = args.one("shell") !== undefined && !args.has("shell");
  return isPlain ? command : shellArgv(command.join(" "));
}

export function shellArgv(line: string): readonly string[] {
  const shell = process.env["SHELL"] ?? "";
  return [shell === "" ? "/bin/sh" : shell, "-c", line];
}

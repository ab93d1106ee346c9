import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { messageOf } from "../../base/index.ts";
import { execFailure, type ExecFailure } from "../exec-self.ts";
import { say } from "../terminal/messages.ts";

const [ENOENT, ENOEXEC] = [2, 8];
const CAUSE = "The runtime has no JIT here, as with MemoryDenyWriteExecute=yes or strict overcommit";

/**
 * Replaces this process by the command, where the C library cannot be called. `process.execve` closes descriptors, and
 * takes only text. It returns only if that fails.
 */
export function execWithoutJit(
  command: readonly string[],
  variables: ReadonlyMap<string, Buffer>,
  descriptors: readonly number[],
): ExecFailure {
  const texts = Object.fromEntries(Array.from(variables, ([name, value]) => [name, value.toString()]));
  const env = { ...texts, ...process.env };
  const [program = "", ...words] = command;
  // The search uses the command's PATH, as that of `env` does.
  const path = program.includes("/") ? program : Bun.which(program, { PATH: env["PATH"] ?? "/bin:/usr/bin" });
  if (path === null) return execFailure(ENOENT, "");
  if (descriptors.length > 0)
    say.warn(`${CAUSE}, so the command does not get these descriptors: ${descriptors.join(", ")}`);
  const altered = alteredTexts(variables);
  if (altered.length > 0) say.warn(`${CAUSE}, so bytes that are not UTF-8 are replaced in: ${altered.join(", ")}`);
  const exec = (file: string, argv: readonly string[]): { readonly errno: number; readonly message: string } => {
    try {
      process.execve?.(file, argv, env);
      return { errno: 0, message: "this runtime cannot replace a process" };
    } catch (cause) {
      const errno = cause instanceof Error && "errno" in cause ? Math.abs(Number(cause.errno)) : 0;
      return { errno, message: messageOf(cause) };
    }
  };
  // The runtime would announce on standard error that the call is experimental.
  process.emitWarning = () => undefined;
  const first = exec(path, command);
  // As for `env`, a file without an interpreter line is a shell script.
  const { errno, message } = first.errno === ENOEXEC ? exec("/bin/sh", ["/bin/sh", path, ...words]) : first;
  return execFailure(errno, message);
}

function alteredTexts(variables: ReadonlyMap<string, Buffer>): readonly string[] {
  const inherited = readFileSync("/proc/self/environ", "latin1").split("\0");
  return [
    ...[...variables].filter(([, value]) => !isUtf8(value)).map(([name]) => name),
    ...inherited.filter((one) => !isUtf8(Buffer.from(one, "latin1"))).map((one) => one.replace(/=.*/s, "")),
    ...(isUtf8(readFileSync("/proc/self/cmdline")) ? [] : ["the arguments"]),
  ];
}

import { constants } from "node:os";
import { backoffMs, messageOf } from "../../base/index.ts";
import { say } from "../terminal/messages.ts";

const NOT_FOUND_CODE = 127;

/** The pause before a command that failed runs again: a second, then twice as long each time, up to a minute. */
export function retryPauseMs(failures: number): number {
  return backoffMs({ min: 1000, max: 60_000 }, failures - 1);
}

/** Runs a command with the data on its standard input, and returns its exit code. */
export type RunCommand = (command: readonly string[], input?: Uint8Array) => Promise<number>;

/**
 * A signal that ends this process ends the running command first. The listeners are never removed: a signal that came just
 * after their removal would be lost, and this process would keep running.
 */
export function commandRunner(): RunCommand {
  let child: Bun.Subprocess | undefined;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => {
      child?.kill(signal);
      void Promise.resolve(child?.exited).then(() => process.exit(128 + constants.signals[signal]));
    });
  }
  return async (command, input) => {
    try {
      child = Bun.spawn([...command], { stdin: input ?? "ignore", stdout: "inherit", stderr: "inherit" });
    } catch (cause) {
      say.error(`Cannot run ${command[0]}: ${messageOf(cause)}`);
      return NOT_FOUND_CODE;
    }
    const code = await child.exited;
    if (code !== 0) say.error(`${command.join(" ")} exited with ${code}`);
    return code;
  };
}

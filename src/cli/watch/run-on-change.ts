import { constants } from "node:os";
import { backoffMs } from "../../base/index.ts";
import type { Inheritance, SpawnOptions } from "../processes/inheritance.ts";
import { newLimitMark } from "../processes/limit-mark.ts";
import { spawnFailure, spawnTree, type SpawnedTree } from "../processes/process-tree.ts";
import { say } from "../terminal/messages.ts";

const NOT_FOUND_CODE = 127;
/** The exit code of timeout(1). */
const TIMED_OUT_CODE = 124;
/** How long a command may take to end after SIGTERM. */
const GRACE_MS = 5000;
/** A command that runs longer is reported. */
const SLOW_COMMAND_MS = 5000;

/** The pause before a command that failed runs again: a second, then twice as long each time, up to a minute. */
export function retryPauseMs(failures: number): number {
  return backoffMs({ min: 1000, max: 60_000 }, failures - 1);
}

/** Runs a command with the data on its standard input, and returns its exit code. */
export type RunCommand = (command: readonly string[], input?: Uint8Array) => Promise<number>;

/**
 * A signal that ends this process is passed on to the running commands, which may take their time. The listeners are never
 * removed: a signal that came just after their removal would be lost, and this process would keep running.
 */
export function commandRunner(timeoutMs: number | undefined, inheritance: Inheritance): RunCommand {
  /** The running commands, with their exit codes. */
  const running = new Map<StartedCommand, Promise<number>>();
  let exiting: Promise<never> | undefined;
  const exit = async (signal: "SIGINT" | "SIGTERM" | "SIGHUP"): Promise<never> => {
    await Promise.all(running.values());
    // A command that has just succeeded is first recorded as done.
    await Bun.sleep(0);
    return process.exit(128 + constants.signals[signal]);
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => {
      for (const { tree, child } of running.keys()) tree.forward(child, signal);
      // Under nohup, SIGHUP is only passed on: a command with a handler may reload on it.
      if (signal !== "SIGHUP" || !inheritance.ignoredSignals.includes(constants.signals.SIGHUP)) exiting = exit(signal);
    });
  return async (command, input) => {
    if (exiting !== undefined) return exiting;
    const started = start(command, { stdin: input ?? "ignore", inheritance });
    if (started === undefined) return NOT_FOUND_CODE;
    const { line, child } = started;
    const advice = timeoutMs === undefined ? ": --command-timeout sets a limit" : "";
    const slow = setTimeout(
      () => say.warn(`${line} is still running after ${SLOW_COMMAND_MS / 1000} s${advice}`),
      SLOW_COMMAND_MS,
    );
    const exited = timeoutMs === undefined ? child.exited : exitWithin(timeoutMs, started);
    running.set(started, exited);
    const code = await exited;
    running.delete(started);
    clearTimeout(slow);
    if (code !== 0) say.error(`${line} exited with ${code}`);
    return code;
  };
}

interface StartedCommand extends SpawnedTree {
  readonly line: string;
}

function start(command: readonly string[], options: SpawnOptions): StartedCommand | undefined {
  try {
    return { ...spawnTree(command, { limit: newLimitMark() }, options), line: command.join(" ") };
  } catch (cause) {
    say.error(spawnFailure(command, cause));
    return undefined;
  }
}

async function exitWithin(timeoutMs: number, { line, child, tree }: StartedCommand): Promise<number> {
  if (await endsWithin(timeoutMs, child.exited)) return child.exited;
  say.warn(`${line} has exceeded --command-timeout: stopping it`);
  const survivors = await tree.stop({ graceMs: GRACE_MS });
  if (survivors === undefined) await child.exited;
  else say.warn(`${line}: ${survivors}`);
  return TIMED_OUT_CODE;
}

export async function endsWithin(waitMs: number, work: Promise<unknown>): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<false>();
  const timer = setTimeout(() => resolve(false), waitMs);
  return Promise.race([work.then(() => true), promise]).finally(() => clearTimeout(timer));
}

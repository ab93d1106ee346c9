import type { KeptSession } from "../../client/index.ts";
import { CommandFailed } from "../errors.ts";
import { keepExitCodes, type Inheritance } from "../processes/inheritance.ts";
import { newLimitMark } from "../processes/limit-mark.ts";
import { spawnFailure, spawnTree, type SpawnedTree } from "../processes/process-tree.ts";
import { say } from "../terminal/messages.ts";
import { Guard } from "./guard.ts";
import type { StopTimes } from "./stop-times.ts";

const NOT_FOUND_CODE = 127;
/** How long the descendants of a failed command may take to end by themselves, as the reader of its log does. */
const FAILURE_WAIT_MS = 2000;

/** Signals that `konsul lock` forwards to the command. */
const FORWARDED = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2", "SIGALRM"] as const;
/** Those of them that ask the command to end. The others usually ask for a reload. */
const ENDING: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT", "SIGTERM"]);
/** The terminal also sends these to the command, and many programs take a second one as "exit immediately". */
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);

export interface LockedCommand {
  readonly hasEnded: boolean;
}

interface HeldLock {
  readonly key: string;
  readonly session: KeptSession;
  readonly times: StopTimes;
  /**
   * Resolves with the reason when the key no longer names the session. It may also resolve once the command has ended.
   */
  readonly untilTakenAway: (command: LockedCommand) => Promise<string>;
  readonly hasInput?: boolean;
  readonly inheritance: Inheritance;
}

/**
 * Runs a command under a lock, and stops it as soon as the lock may be lost. Returns its exit code. @throws CommandFailed
 * if it was stopped
 */
export async function runUnderLock(
  command: readonly string[],
  environment: Readonly<Record<string, string>>,
  lock: HeldLock,
): Promise<number> {
  // Each lock has its own variable, as a command may hold other locks.
  const name = `KONSUL_LOCK_${lock.session.id.replaceAll("-", "_")}`;
  const marks = { limit: newLimitMark(), variable: `${name}=held` };
  keepExitCodes(lock.inheritance);
  const guard = new Guard(marks);
  let started: SpawnedTree | undefined;
  let isAskedToEnd = false;
  const forward = (signal: NodeJS.Signals): void => {
    isAskedToEnd ||= ENDING.has(signal);
    started?.tree.noteProcesses();
    if (!FROM_TERMINAL.has(signal) || !process.stdin.isTTY) started?.tree.forward(started.child, signal);
  };
  // Listen before the spawn, so that a signal during it does not end only this process.
  for (const signal of FORWARDED) process.on(signal, () => forward(signal));
  try {
    const variables = { ...environment, [name]: "held" };
    const stdin = lock.hasInput === false ? "ignore" : "inherit";
    started = spawnTree(command, marks, { variables, stdin, inheritance: lock.inheritance });
    guard.watch(started.root);
  } catch (cause) {
    say.warn(spawnFailure(command, cause));
  }
  // After an unexpected error, the guard stays and kills the command.
  const outcome = started === undefined ? NOT_FOUND_CODE : await supervise(started, lock, () => isAskedToEnd);
  await guard.dismiss();
  if (outcome instanceof CommandFailed) throw outcome;
  return outcome;
}

async function supervise(
  { child, tree, isMarked }: SpawnedTree,
  { key, session, times, untilTakenAway }: HeldLock,
  wasAskedToEnd: () => boolean,
): Promise<number | CommandFailed> {
  const command = { hasEnded: false };
  const lost = Promise.race([
    session.lost.then((reason) => ({ reason, graceMs: times.silentGraceMs })),
    untilTakenAway(command).then((reason) => ({ reason, graceMs: times.takenGraceMs })),
  ]);
  let loss = await Promise.race([child.exited.then(() => undefined), lost]);
  if (loss === undefined && (child.exitCode !== 0 || wasAskedToEnd())) {
    // A command that fails or is asked to end may leave its children running, whose work must not outlast the lock.
    const waitMs = wasAskedToEnd() ? 0 : FAILURE_WAIT_MS;
    const stopping = tree.stop({ waitMs, graceMs: times.silentGraceMs, sparesDaemons: true }).then((survivors) => {
      if (survivors !== undefined) say.warn(`The command has ended, but ${survivors}`);
      return undefined;
    });
    loss = await Promise.race([stopping, lost]);
  }
  command.hasEnded = true;
  if (loss === undefined) return child.exited;
  say.warn(`The lock ${key} was lost: ${loss.reason}. Stopping the command`);
  const survivors = await tree.stop({ graceMs: loss.graceMs });
  const doubt = isMarked ? "" : ", but on this system, processes that have detached from it may still run";
  return new CommandFailed(`The lock ${key} was lost while the command ran: ${survivors ?? `it was stopped${doubt}`}`);
}

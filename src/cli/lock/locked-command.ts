import { readdirSync, readFileSync } from "node:fs";
import { messageOf } from "../../base/index.ts";
import type { KeptSession } from "../../client/index.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import type { StopTimes } from "./stop-times.ts";

const NOT_FOUND_CODE = 127;
const POLL_MS = 50;
/** How long to wait for processes to exit after SIGKILL. */
const KILLED_MS = 5000;

/** Signals that `konsul lock` forwards to the command. */
const FORWARDED = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2", "SIGALRM"] as const;
/** The terminal also sends these to the command, and many programs take a second one as "exit immediately". */
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);

/**
 * A guard process for the case that `konsul lock` dies by `kill -9`: no command may run on without its lock. When its
 * input closes, it kills all processes that have the mark. A line of input means that the command has ended normally.
 * It needs /proc.
 */
const GUARD = `
trap '' HUP INT QUIT TERM USR1 USR2 ALRM
read -r end && exit
while :; do
  left=
  for process in /proc/[0-9]*; do
    if grep -qzxF -- "$1" "$process/environ" 2>/dev/null; then left=1; kill -KILL "\${process#/proc/}" 2>/dev/null; fi
  done
  [ -z "$left" ] && exit
  sleep 0.1
done`;

interface LockedCommandOptions {
  readonly session: string;
  readonly environment: Readonly<Record<string, string>>;
  /** Whether the command reads this process's standard input. */
  readonly hasInput?: boolean;
}

type Guard = Bun.Subprocess<"pipe"> | undefined;

/** A command that runs under a lock, with all its descendant processes. */
export class LockedCommand {
  readonly #child: Bun.Subprocess;
  readonly #guard: Guard;
  /**
   * `NAME=VALUE` in the environment of all processes of the command. Each lock has its own mark, as a command may hold
   * other locks.
   */
  readonly #mark: string;

  private constructor(child: Bun.Subprocess, guard: Guard, mark: string) {
    [this.#child, this.#guard, this.#mark] = [child, guard, mark];
  }

  /** Returns an exit code if the command cannot be started. */
  static start(
    command: readonly string[],
    { session, environment, hasInput = true }: LockedCommandOptions,
  ): LockedCommand | number {
    const [name, value] = [`KONSUL_LOCK_${session.replaceAll("-", "_")}`, "held"];
    const mark = `${name}=${value}`;
    const guard = guardOf(mark);
    const started: LockedCommand[] = [];
    // Listen before the spawn, so that a signal during it does not end only this process.
    for (const signal of FORWARDED) process.on(signal, () => started[0]?.forward(signal));
    try {
      const child = Bun.spawn([...command], {
        env: { ...process.env, ...environment, [name]: value },
        stdin: hasInput ? "inherit" : "ignore",
        stdout: "inherit",
        stderr: "inherit",
      });
      const held = new LockedCommand(child, guard, mark);
      started.push(held);
      return held;
    } catch (cause) {
      dismiss(guard);
      say.warn(`Cannot run ${command[0]}: ${messageOf(cause)}`);
      return NOT_FOUND_CODE;
    }
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** The exit code. If the script was killed, all of its processes have ended by then. */
  async ended(graceMs: number): Promise<number> {
    const code = await this.#child.exited;
    if (this.#child.signalCode !== null) await this.stop(graceMs);
    dismiss(this.#guard);
    return code;
  }

  /** Stops the command and all its descendants, which would keep running if only the command were signalled. */
  async stop(graceMs: number): Promise<void> {
    for (const [signal, waitMs] of [
      ["SIGTERM", graceMs],
      ["SIGKILL", KILLED_MS],
    ] as const) {
      const signalled = new Set<number>();
      for (const deadline = performance.now() + waitMs; performance.now() < deadline; await Bun.sleep(POLL_MS)) {
        const left = new Set([...(this.hasEnded ? [] : [this.#child.pid]), ...processesWith(this.#mark)]);
        if (left.size === 0) return;
        for (const pid of left.difference(signalled)) sendSignal(pid, signal);
        for (const pid of left) signalled.add(pid);
      }
    }
    await this.#child.exited;
  }

  forward(signal: NodeJS.Signals): void {
    if (!FROM_TERMINAL.has(signal) || !process.stdin.isTTY) this.#child.kill(signal);
  }
}

function guardOf(mark: string): Guard {
  try {
    const options = { stdin: "pipe", stdout: "ignore", stderr: "ignore" } as const;
    // Marks of other locks in the environment would make it one of their processes.
    return Bun.spawn(["/bin/sh", "-c", GUARD, "konsul-lock-guard", mark], {
      ...options,
      env: { PATH: process.env["PATH"] ?? "" },
    });
  } catch {
    // Some containers have no shell.
    return undefined;
  }
}

function dismiss(guard: Guard): void {
  void guard?.stdin.write("end\n");
  void guard?.stdin.end();
}

function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It has just ended.
  }
}

/**
 * Finds the processes that have this variable, `NAME=VALUE`, in their environment. Child processes inherit it, and keep
 * it when their parent ends. Without /proc the result is empty.
 */
export function processesWith(variable: string): readonly number[] {
  let names: readonly string[];
  try {
    names = readdirSync("/proc");
  } catch {
    return [];
  }
  return names.filter((name) => /^\d+$/.test(name) && environmentOf(name).includes(variable)).map(Number);
}

/** The environment of a process; empty if it belongs to another user or has ended. */
function environmentOf(pid: string): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, "latin1").split("\0");
  } catch {
    return [];
  }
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
}

/**
 * Runs a command under a lock, and stops it as soon as the lock may be lost. Returns its exit code. @throws CommandFailed
 * if it was stopped
 */
export async function runUnderLock(
  command: readonly string[],
  environment: Readonly<Record<string, string>>,
  { key, session, times, untilTakenAway, hasInput = true }: HeldLock,
): Promise<number> {
  const held = LockedCommand.start(command, { session: session.id, environment, hasInput });
  if (typeof held === "number") return held;
  const lost = Promise.race([
    session.lost.then((reason) => ({ reason, graceMs: times.silentGraceMs })),
    untilTakenAway(held).then((reason) => ({ reason, graceMs: times.takenGraceMs })),
  ]);
  const end = await Promise.race([held.ended(times.silentGraceMs), lost]);
  if (typeof end === "number") return end;
  say.warn(`The lock ${key} was lost: ${end.reason}. Stopping the command`);
  await held.stop(end.graceMs);
  throw new CommandFailed(`The lock ${key} was lost while the command ran: it was stopped`);
}

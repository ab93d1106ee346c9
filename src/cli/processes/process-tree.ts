// Keeps the rule in docs/reference/sessions.md, "Which processes are stopped".
import { closeSync, openSync } from "node:fs";
import { codeOf, messageOf, printable } from "../../base/index.ts";
import { execFailure } from "../exec-self.ts";
import { spawnCommand, type SpawnOptions } from "./inheritance.ts";
import { limitMarkOf, markTerminated, withLimitMark } from "./limit-mark.ts";
import { procFile, runningProcess, runningProcesses, type RunningProcess } from "./process-list.ts";

const POLL_MS = 50;
/** How long to wait for processes to exit after SIGKILL. */
const KILLED_MS = 5000;
/** These start their command in a new session, although it is no daemon. */
const USER_SWITCHES: ReadonlySet<string> = new Set(["su", "runuser"]);

/** What a command's descendants inherit, and keep when their parent ends. */
export interface Marks {
  readonly limit: string;
  /** `NAME=VALUE` in the command's environment. */
  readonly variable?: string;
}

export interface SpawnedTree {
  readonly child: Bun.Subprocess;
  readonly root: Root;
  readonly tree: ProcessTree;
  /** Whether the command has the limit mark. Without it, a descendant that detaches itself may not be found. */
  readonly isMarked: boolean;
}

/** The process that a command was started as. */
export type Root = Pick<RunningProcess, "pid" | "startTime">;

interface StopOptions {
  /** How long the processes may take to end by themselves, before SIGTERM. */
  readonly waitMs?: number;
  readonly graceMs: number;
  readonly sparesDaemons?: boolean;
}

interface Member extends Pick<RunningProcess, "pid" | "name"> {
  /** Whether it has left the command's session, other than below `su` or `runuser`. */
  readonly isDaemon?: boolean;
}

/**
 * Starts a command so that its descendants can be found. Its own process group is the last resort, as the command then
 * has no terminal, and misses the signals that are sent to the caller's group. @throws Error if it cannot be started
 */
export function spawnTree(command: readonly string[], marks: Marks, options: SpawnOptions): SpawnedTree {
  return withLimitMark(marks.limit, (isMarked) => {
    const detached = !isMarked && process.platform !== "win32" && !hasTerminal();
    const child = spawnCommand(command, { ...options, detached });
    const startTime = (runningProcess(child.pid) ?? runningProcess(process.pid))?.startTime ?? 0;
    const root = { pid: child.pid, startTime };
    return { child, root, tree: new ProcessTree(root, marks), isMarked };
  });
}

/** The message for an error of `spawnTree`. */
export function spawnFailure([program = ""]: readonly string[], cause: unknown): string {
  const errno = cause instanceof Error && "errno" in cause ? Math.abs(Number(cause.errno)) : 0;
  return printable(`Cannot run ${program}: ${execFailure(errno, messageOf(cause)).reason}`);
}

/** A command and all its descendants, which are found by their marks, parents and process groups. */
export class ProcessTree {
  readonly #root: Root | undefined;
  /** The command, until it has ended. */
  #pid: number | undefined;
  readonly #variable: string | undefined;
  /** The command's limit mark, and those of nested commands, which replace it. */
  readonly #limits: Set<string>;
  /** The processes that were last found, and the process groups that descendants have created. */
  #ids: Set<number>;
  /** The sessions that were found below `su` or `runuser`. */
  #switchedSessions = new Set<number>();
  /** The processes that have had SIGTERM, or were started after it. */
  readonly #terminated = new Set<number>();
  #hasForwardedSigterm = false;

  constructor(root: Root | undefined, { limit, variable }: Marks) {
    this.#root = root;
    this.#pid = root?.pid;
    this.#variable = variable;
    this.#limits = new Set([limit]);
    this.#ids = new Set(root === undefined ? [] : [root.pid]);
  }

  /** To be called when a signal arrives. It may end `su` and its shell, after which nothing leads to the rest of their job. */
  noteProcesses(): void {
    this.#running();
  }

  /** Passes a signal that this process has received on to the command. */
  forward(child: Bun.Subprocess, signal: NodeJS.Signals): void {
    if (child.exitCode !== null || child.signalCode !== null) return;
    // An outer lock signals the command along with this process. A further SIGTERM is an operator's, and is meant.
    if (signal === "SIGTERM" && !this.#hasForwardedSigterm) {
      this.#hasForwardedSigterm = true;
      if (!this.#claimSigterm(child.pid)) return;
    }
    child.kill(signal);
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. Returns a clause that names the surviving processes, if there are any. */
  async stop({ waitMs = 0, graceMs, sparesDaemons = false }: StopOptions): Promise<string | undefined> {
    const signalAt = performance.now() + waitMs;
    const list = (): readonly Member[] =>
      this.#running().filter(({ isDaemon }) => !(sparesDaemons && isDaemon === true));
    // One listing misses a process that forks and exits meanwhile.
    const remaining = (): readonly Member[] => {
      const members = list();
      return members.length > 0 ? members : list();
    };
    let left = remaining();
    for (; left.length > 0 && performance.now() < signalAt; left = remaining()) await Bun.sleep(POLL_MS);
    const killAt = signalAt + graceMs;
    // All are claimed before the first signal, to which a nested lock reacts.
    const unsignalled = graceMs === 0 ? [] : left.filter(({ pid }) => this.#claimSigterm(pid));
    for (const { pid } of unsignalled) sendSignal(pid, "SIGTERM");
    for (let killsLeft = KILLED_MS / POLL_MS; left.length > 0; left = remaining()) {
      if (killsLeft === 0)
        return `these processes could not be stopped: ${left.map(({ pid, name }) => `${Math.abs(pid)} (${printable(name)})`).join(", ")}`;
      for (const { pid } of left) this.#terminated.add(pid);
      if (performance.now() >= killAt) {
        killsLeft -= 1;
        for (const { pid } of left) sendSignal(pid, "SIGKILL");
      }
      await Bun.sleep(POLL_MS);
    }
    return undefined;
  }

  /** Returns whether the process is still to get its one SIGTERM, which the caller then sends. */
  #claimSigterm(pid: number): boolean {
    if (this.#terminated.has(pid)) return false;
    this.#terminated.add(pid);
    return markTerminated(pid);
  }

  #running(): readonly Member[] {
    const all = runningProcesses();
    if (all === undefined) return [...this.#ids].flatMap(groupOrProcess);
    const byPid = new Map(all.map((one) => [one.pid, one]));
    const younger = all.filter(({ startTime }) => startTime >= (this.#root?.startTime ?? 0));
    // A supervisor may give its client's environment to its own children, so the variable only identifies orphans.
    const reapers = reapersIn(byPid);
    for (const { pid, parent } of younger)
      if ((reapers.has(parent) || !byPid.has(parent)) && this.#hasVariable(pid)) this.#ids.add(pid);
    const ownSessions = new Set([byPid.get(process.pid)?.session, this.#root?.pid]);
    const found = this.#related(younger);
    for (const { session } of belowUserSwitch(found, ownSessions)) this.#switchedSessions.add(session);
    // The ID of an ended process may be given to an unrelated one.
    this.#ids = this.#ids.intersection(new Set(found.flatMap(({ pid, group }) => [pid, group])));
    this.#switchedSessions = this.#switchedSessions.intersection(new Set(found.map(({ session }) => session)));
    const sessions = ownSessions.union(this.#switchedSessions);
    const running = found.filter(({ isZombie }) => isZombie !== true);
    const members = running.map(({ pid, name, session }) => ({ pid, name, isDaemon: !sessions.has(session) }));
    return [...this.#hiddenCommand(running), ...members];
  }

  /** The processes that the known IDs and marks lead to. Theirs become known too. */
  #related(candidates: readonly RunningProcess[]): readonly RunningProcess[] {
    const limits = new Map(candidates.map(({ pid }) => [pid, limitMarkOf(pid)]));
    const hasKnownLimit = (pid: number): boolean => this.#limits.has(limits.get(pid) ?? "");
    const found = new Set<RunningProcess>();
    for (let count = -1; count < found.size + this.#limits.size;) {
      count = found.size + this.#limits.size;
      for (const one of candidates) {
        const hasKnownId = [one.pid, one.parent, one.group].some((id) => this.#ids.has(id));
        if (!hasKnownLimit(one.pid) && !hasKnownId && !this.#switchedSessions.has(one.session)) continue;
        found.add(one);
        this.#ids.add(one.pid);
        // Only below a known mark is another one that of a nested command. Elsewhere, it may be an unrelated lock's.
        const limit = limits.get(one.pid);
        if (limit !== undefined && hasKnownLimit(one.parent)) this.#limits.add(limit);
      }
    }
    return [...found];
  }

  /** With `hidepid`, /proc omits a command that has changed its user, such as `sudo`. */
  #hiddenCommand(found: readonly Member[]): readonly Member[] {
    const pid = this.#pid;
    if (pid === undefined || found.some((one) => one.pid === pid)) return [];
    if (procFile(pid, "stat") === "" && sendSignal(pid, 0)) return [{ pid, name: "the command" }];
    this.#pid = undefined;
    return [];
  }

  #hasVariable(pid: number): boolean {
    return this.#variable !== undefined && procFile(pid, "environ").split("\0").includes(this.#variable);
  }
}

/** The command, with its descendants, of each `su` and `runuser` that runs in one of the sessions, and so is no daemon itself. */
function belowUserSwitch(
  all: readonly RunningProcess[],
  sessions: ReadonlySet<number | undefined>,
): ReadonlySet<RunningProcess> {
  const children = Map.groupBy(all, ({ parent }) => parent);
  const switches = all.filter(({ name, session }) => USER_SWITCHES.has(name) && sessions.has(session));
  // The other children are those of a script that has replaced itself with `exec su`.
  const youngestChild = ({ pid }: RunningProcess): RunningProcess | undefined =>
    children
      .get(pid)
      ?.toSorted((a, b) => a.startTime - b.startTime || a.pid - b.pid)
      .at(-1);
  const below = new Set(switches.flatMap((one) => youngestChild(one) ?? []));
  for (const { pid } of below) for (const child of children.get(pid) ?? []) below.add(child);
  return below;
}

/** The processes that may adopt the command's orphans: init, and this process with its ancestors. */
function reapersIn(byPid: ReadonlyMap<number, RunningProcess>): ReadonlySet<number> {
  const reapers = new Set([1, process.pid]);
  for (const pid of reapers) reapers.add(byPid.get(pid)?.parent ?? 1);
  return reapers;
}

/** What can be signalled without a list of processes. */
function groupOrProcess(id: number): readonly Member[] {
  if (sendSignal(-id, 0)) return [{ pid: -id, name: "process group" }];
  return sendSignal(id, 0) ? [{ pid: id, name: "process" }] : [];
}

/** Returns whether the process exists. */
function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch (cause) {
    return codeOf(cause) === "EPERM";
  }
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync("/dev/tty", "r"));
    return true;
  } catch {
    return process.stdin.isTTY;
  }
}

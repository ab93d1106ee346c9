import { closeSync, openSync } from "node:fs";
import { printable } from "../../base/index.ts";
import { limitMarkOf, withLimitMark } from "./limit-mark.ts";
import { procFile, runningProcesses, type RunningProcess } from "./process-list.ts";

const POLL_MS = 50;
/** How long to wait for processes to exit after SIGKILL. */
const KILLED_MS = 5000;

/** What a command's descendants inherit, and keep when their parent ends. */
export interface Marks {
  readonly limit: string;
  /** `NAME=VALUE` in the command's environment. */
  readonly variable?: string;
}

export interface SpawnedTree {
  readonly child: Bun.Subprocess;
  readonly tree: ProcessTree;
  /** Whether the command has the limit mark. Without it, a descendant that detaches itself may not be found. */
  readonly isMarked: boolean;
}

export interface SpawnTreeOptions {
  readonly stdin: "inherit" | "ignore" | Uint8Array;
  readonly env?: Readonly<Record<string, string | undefined>>;
}

type NamedProcess = Pick<RunningProcess, "pid" | "name">;

/**
 * Starts a command so that its descendants can be found. Its own process group is the last resort, as the command then
 * has no terminal, and misses the signals that are sent to the caller's group. @throws Error if it cannot be started
 */
export function spawnTree(command: readonly string[], marks: Marks, options: SpawnTreeOptions): SpawnedTree {
  return withLimitMark(marks.limit, (isMarked) => {
    const detached = !isMarked && process.platform !== "win32" && !hasTerminal();
    const child = Bun.spawn([...command], { ...options, detached, stdout: "inherit", stderr: "inherit" });
    return { child, tree: new ProcessTree(child.pid, marks), isMarked };
  });
}

/** A command and all its descendants, which are found by their marks, parents and process groups. */
export class ProcessTree {
  /** The command, until it has ended. */
  #pid: number | undefined;
  readonly #variable: string | undefined;
  /** The command's limit mark, and those of nested commands, which replace it. */
  readonly #limits: Set<string>;
  /** The processes that were last found, and the process groups that descendants have created. */
  #ids: Set<number>;
  readonly #terminated = new Set<number>();

  constructor(pid: number | undefined, { limit, variable }: Marks) {
    this.#pid = pid;
    this.#variable = variable;
    this.#limits = new Set([limit]);
    this.#ids = new Set(pid === undefined ? [] : [pid]);
  }

  /** Sends SIGTERM, and SIGKILL after `graceMs`. Returns a clause that names the surviving processes, if there are any. */
  async stop(graceMs: number): Promise<string | undefined> {
    const killAt = performance.now() + graceMs;
    for (let killsLeft = KILLED_MS / POLL_MS; ; await Bun.sleep(POLL_MS)) {
      let left = this.#running();
      // One listing misses a process that forks and exits meanwhile.
      if (left.length === 0) left = this.#running();
      if (left.length === 0) return undefined;
      if (killsLeft === 0)
        return `these processes could not be stopped: ${left.map(({ pid, name }) => `${Math.abs(pid)} (${printable(name)})`).join(", ")}`;
      const isLate = performance.now() >= killAt;
      if (isLate) killsLeft -= 1;
      for (const { pid } of left) {
        if (isLate || !this.#terminated.has(pid)) sendSignal(pid, isLate ? "SIGKILL" : "SIGTERM");
        this.#terminated.add(pid);
      }
    }
  }

  #running(): readonly NamedProcess[] {
    const all = runningProcesses();
    if (all === undefined) return [...this.#ids].flatMap(groupOrProcess);
    const others = new Map(all.map((one) => [one, limitMarkOf(one.pid)]));
    for (const { pid } of all) if (this.#hasVariable(pid)) this.#ids.add(pid);
    const inherited = limitMarkOf(process.pid);
    const found: RunningProcess[] = [];
    for (let count = -1; count < found.length;) {
      count = found.length;
      for (const [one, limit] of others) {
        const isRelated = [one.pid, one.parent, one.group].some((id) => this.#ids.has(id));
        if (!isRelated && (limit === undefined || !this.#limits.has(limit))) continue;
        others.delete(one);
        found.push(one);
        this.#ids.add(one.pid);
        if (limit !== undefined && limit !== inherited) this.#limits.add(limit);
      }
    }
    // The ID of an ended process may be given to an unrelated one.
    this.#ids = this.#ids.intersection(new Set(found.flatMap(({ pid, group }) => [pid, group])));
    return [...found, ...this.#hiddenCommand(found)];
  }

  /** With `hidepid`, /proc omits a command that has changed its user, such as `sudo`. */
  #hiddenCommand(found: readonly NamedProcess[]): readonly NamedProcess[] {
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

/** What can be signalled without a list of processes. */
function groupOrProcess(id: number): readonly NamedProcess[] {
  if (sendSignal(-id, 0)) return [{ pid: -id, name: "process group" }];
  return sendSignal(id, 0) ? [{ pid: id, name: "process" }] : [];
}

/** Returns whether the process exists. */
function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch (cause) {
    return cause instanceof Error && "code" in cause && cause.code === "EPERM";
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

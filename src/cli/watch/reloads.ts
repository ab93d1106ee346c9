import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { messageOf } from "../../base/index.ts";
import { say } from "../terminal/messages.ts";
import { retryPauseMs, type RunCommand } from "./run-on-change.ts";

/** A command, and the new files for which it has not succeeded yet. */
interface PendingReload {
  readonly outputs: Set<string>;
  failures: number;
  /** Exit code of the last attempt. */
  code: number;
  dueAt: number;
}

/**
 * The reload commands of rendered files. Each runs once for all its changed files, and is retried until it succeeds.
 */
export class Reloads {
  readonly #run: RunCommand;
  readonly #pending = new Map<string, PendingReload>();

  constructor(run: RunCommand) {
    this.#run = run;
  }

  /** Whether an earlier process ended before its reload succeeded. */
  isUnfinished(output: string): boolean {
    return isMarked(output) && ![...this.#pending.values()].some(({ outputs }) => outputs.has(output));
  }

  /** To be called before the file changes, as this process may be killed at any moment. */
  schedule(output: string, command: string): void {
    const pending = this.#pending.get(command) ?? { outputs: new Set(), failures: 0, code: 0, dueAt: 0 };
    pending.outputs.add(output);
    pending.dueAt = 0;
    this.#pending.set(command, pending);
    mark(output);
  }

  /** Runs the commands that are due. Returns the exit code of one that has not succeeded yet, or 0. */
  async run(): Promise<number> {
    for (const [command, pending] of this.#pending) {
      if (performance.now() < pending.dueAt) continue;
      pending.code = await this.#run(["/bin/sh", "-c", command]);
      if (pending.code === 0) {
        this.#pending.delete(command);
        for (const output of pending.outputs) unmark(output);
      } else {
        pending.failures += 1;
        pending.dueAt = performance.now() + retryPauseMs(pending.failures);
      }
    }
    return [...this.#pending.values()].at(-1)?.code ?? 0;
  }

  /** The time until the next attempt; undefined: nothing is pending. */
  get pauseMs(): number | undefined {
    const times = [...this.#pending.values()].map(({ dueAt }) => dueAt);
    return times.length === 0 ? undefined : Math.max(0, Math.min(...times) - performance.now());
  }
}

/**
 * An empty marker file beside an output means that its reload has not succeeded yet, so the next process runs it,
 * however this one exits.
 */
function markOf(output: string): string {
  return join(dirname(output), `.${basename(output)}.reload`);
}

export function isMarked(output: string): boolean {
  return existsSync(markOf(output));
}

export function mark(output: string): void {
  // A device or pipe has no directory for the marker.
  if (statSync(output, { throwIfNoEntry: false })?.isFile() === false) return;
  try {
    mkdirSync(dirname(output), { recursive: true });
    writeFileSync(markOf(output), "");
  } catch (cause) {
    const reason = messageOf(cause);
    say.info(`If the command for ${output} fails, a restart will not retry it: ${reason}`);
  }
}

export function unmark(output: string): void {
  try {
    rmSync(markOf(output), { force: true });
  } catch {
    // If the marker could not be created, there is none to remove.
  }
}

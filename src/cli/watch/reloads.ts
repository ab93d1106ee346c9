import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { messageOf } from "../../base/index.ts";
import { say } from "../terminal/messages.ts";
import { backoffMs, type RunCommand } from "./run-on-change.ts";

/** A command, and the new files for which it has not succeeded yet. */
interface Owed {
  readonly outputs: Set<string>;
  failures: number;
  /** Exit code of the last attempt. */
  code: number;
  dueAt: number;
}

/** The commands behind files. Each runs once for all of its new files, and again until it has succeeded. */
export class Reloads {
  readonly #run: RunCommand;
  readonly #owed = new Map<string, Owed>();

  constructor(run: RunCommand) {
    this.#run = run;
  }

  /** Whether an earlier process ended before its reload succeeded. */
  isLeft(output: string): boolean {
    return isMarked(output) && ![...this.#owed.values()].some(({ outputs }) => outputs.has(output));
  }

  /** To be called before the file changes, as this process may be killed at any moment. */
  owe(output: string, command: string): void {
    const owed = this.#owed.get(command) ?? { outputs: new Set(), failures: 0, code: 0, dueAt: 0 };
    owed.outputs.add(output);
    owed.dueAt = 0;
    this.#owed.set(command, owed);
    mark(output);
  }

  /** Runs the commands whose time has come. Gives the exit code of one that has not succeeded yet, or 0. */
  async run(): Promise<number> {
    for (const [command, owed] of this.#owed) {
      if (performance.now() < owed.dueAt) continue;
      owed.code = await this.#run(["/bin/sh", "-c", command]);
      if (owed.code === 0) {
        this.#owed.delete(command);
        for (const output of owed.outputs) unmark(output);
      } else {
        owed.failures += 1;
        owed.dueAt = performance.now() + backoffMs(owed.failures);
      }
    }
    return [...this.#owed.values()].at(-1)?.code ?? 0;
  }

  /** The time until the next attempt; undefined: nothing is owed. */
  get pauseMs(): number | undefined {
    const times = [...this.#owed.values()].map(({ dueAt }) => dueAt);
    return times.length === 0 ? undefined : Math.max(0, Math.min(...times) - performance.now());
  }
}

/**
 * An empty file beside an output: its reload has not succeeded yet. So the next process makes up for it, however this
 * one ends.
 */
function markOf(output: string): string {
  return join(dirname(output), `.${basename(output)}.reload`);
}

export function isMarked(output: string): boolean {
  return existsSync(markOf(output));
}

export function mark(output: string): void {
  // Beside a device or pipe there is no place for files.
  if (statSync(output, { throwIfNoEntry: false })?.isFile() === false) return;
  try {
    mkdirSync(dirname(output), { recursive: true });
    writeFileSync(markOf(output), "");
  } catch (cause) {
    const reason = messageOf(cause);
    say.info(`If the command for ${output} fails, the next start will not know it: ${reason}`);
  }
}

export function unmark(output: string): void {
  try {
    rmSync(markOf(output), { force: true });
  } catch {
    // Where no file can be made, there is none.
  }
}

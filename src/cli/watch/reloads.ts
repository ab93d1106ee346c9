import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { messageOf } from "../../base/index.ts";
import { say } from "../terminal/messages.ts";
import { endsWithin, retryPauseMs, SLOW_COMMAND_MS, type RunCommand } from "./run-on-change.ts";

/** A command often only signals a service, whose reload is still under way when a burst's next write arrives. */
const ROUND_PAUSE_MS = 100;

/** A command, and the new files for which it has not succeeded yet. */
interface PendingReload {
  readonly outputs: Set<string>;
  failures: number;
  /** Exit code of the last attempt. */
  code: number;
  isRunning: boolean;
  /** A file has changed since the last attempt began, or the pause after a failure is over. */
  isDue: boolean;
  retry?: Timer;
}

/**
 * The reload commands of rendered files, which run in the background. Each runs once for all its changed files, and is
 * retried until it succeeds. They run in order, but the next one does not wait for a slow one.
 */
export class Reloads {
  readonly #run: RunCommand;
  readonly #isOnce: boolean;
  readonly #pending = new Map<string, PendingReload>();
  /** The due commands that are not running. */
  readonly #queue = new Map<string, PendingReload>();
  #working: Promise<void> = Promise.resolve();
  #isWorking = false;
  #isFinishing = false;

  /** With `isOnce`, each command waits for the one before it, however slow that is. */
  constructor(run: RunCommand, isOnce: boolean) {
    [this.#run, this.#isOnce] = [run, isOnce];
  }

  /** Whether an earlier process ended before its reload succeeded. */
  isUnfinished(output: string): boolean {
    return isMarked(output) && ![...this.#pending.values()].some(({ outputs }) => outputs.has(output));
  }

  /** To be called before the file changes, as this process may be killed at any moment. */
  schedule(output: string, command: string): void {
    const pending = this.#pending.get(command) ?? {
      outputs: new Set(),
      failures: 0,
      code: 0,
      isRunning: false,
      isDue: false,
    };
    pending.outputs.add(output);
    this.#makeDue(command, pending);
    this.#pending.set(command, pending);
    mark(output);
  }

  /** Starts the commands that are due. To be called when all their files are written. */
  start(): void {
    if (!this.#isWorking) this.#working = this.#work();
  }

  /** Waits for the started commands, and retries none. Returns the exit code of one that has failed, or 0. */
  async finish(): Promise<number> {
    this.#isFinishing = true;
    await this.#working;
    return [...this.#pending.values()].at(-1)?.code ?? 0;
  }

  #makeDue(command: string, pending: PendingReload): void {
    clearTimeout(pending.retry);
    pending.isDue = true;
    if (!pending.isRunning) this.#queue.set(command, pending);
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    while (this.#queue.size > 0) {
      for (const [command, pending] of new Map(this.#queue)) {
        this.#queue.delete(command);
        [pending.isRunning, pending.isDue] = [true, false];
        const attempt = this.#attempt(command, pending);
        await (this.#isOnce ? attempt : endsWithin(SLOW_COMMAND_MS, attempt));
      }
      if (!this.#isOnce) await Bun.sleep(ROUND_PAUSE_MS);
    }
    this.#isWorking = false;
  }

  async #attempt(command: string, pending: PendingReload): Promise<void> {
    pending.code = await this.#run(["/bin/sh", "-c", command]);
    pending.isRunning = false;
    pending.failures = pending.code === 0 ? 0 : pending.failures + 1;
    const repeat = (): void => {
      if (this.#isFinishing && !pending.isDue) return;
      this.#makeDue(command, pending);
      this.start();
    };
    if (pending.isDue) repeat();
    else if (pending.code === 0) {
      this.#pending.delete(command);
      for (const output of pending.outputs) unmark(output);
    } else pending.retry = setTimeout(repeat, retryPauseMs(pending.failures));
  }
}

/**
 * An empty marker file beside an output means that its reload has not succeeded yet, so the next process runs it,
 * however this one exits.
 */
function markOf(output: string): string {
  return join(dirname(output), `.${basename(output)}.reload`);
}

function isMarked(output: string): boolean {
  return existsSync(markOf(output));
}

function mark(output: string): void {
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

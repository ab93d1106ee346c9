import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { messageOf } from "../../base/index.ts";
import { say } from "../terminal/messages.ts";
import { hasContent, replace } from "./replace-file.ts";
import { commandFailure, type Health } from "./report.ts";
import { endsWithin, retryPauseMs, type RunCommand } from "./run-on-change.ts";

/** A command often only signals a service, whose reload is still under way when a burst's next write arrives. */
const ROUND_PAUSE_MS = 100;

export interface ReloadOptions {
  readonly run: RunCommand;
  /** After this time, files and other commands no longer wait for a running command. Without it, they always do. */
  readonly hungMs?: number | undefined;
}

interface Reload {
  readonly command: string;
  /** The new files for which it has not succeeded yet. */
  readonly outputs: Set<string>;
  /** The contents that its files get when it has ended or hangs. */
  readonly held: Map<string, Uint8Array>;
  state: "idle" | "running" | "hung";
  failures: number;
  /** Exit code of the last attempt. Undefined: none has ended yet. */
  code?: number;
  /** It is part of the next round: a file has changed, or the pause after a failure is over. */
  isDue: boolean;
  retry?: Timer;
}

/**
 * Writes rendered files, and runs their reload commands in the background. Each runs once for all its changed files, and
 * is retried until it succeeds. While it runs, its files and the other commands wait.
 */
export class Reloads {
  readonly #options: ReloadOptions;
  /** In the order of the templates. */
  readonly #reloads: readonly Reload[];
  readonly #failure = Promise.withResolvers<never>();
  #working: Promise<void> = Promise.resolve();
  #isWorking = false;
  #isFinishing = false;

  constructor(commands: readonly string[], options: ReloadOptions) {
    this.#options = options;
    this.#reloads = [...new Set(commands)].map((command) => ({
      command,
      outputs: new Set(),
      held: new Map(),
      state: "idle",
      failures: 0,
      isDue: false,
    }));
  }

  /** Rejects with a CommandFailed if a file that had to wait cannot be written. */
  get failure(): Promise<never> {
    return this.#failure.promise;
  }

  get health(): Health {
    const pending = this.#reloads.filter(({ outputs }) => outputs.size > 0);
    const failures = pending.flatMap(({ outputs, state, code }) => {
      const cause = commandFailure(state === "hung", code);
      return cause === undefined ? [] : `${[...outputs].join(", ")}: ${cause}`;
    });
    return { failure: failures[0], isStarting: pending.some(({ code }) => code === undefined) };
  }

  /** Writes the file if it is new, which makes its command due. @throws CommandFailed */
  write(output: string, bytes: Uint8Array, command: string | undefined): void {
    const reload = this.#reloads.find((one) => one.command === command);
    if (reload?.state === "running") {
      reload.held.set(output, bytes);
      return;
    }
    const isNew = !hasContent(output, bytes);
    if (reload === undefined) unmark(output);
    else if (isNew || this.#isUnfinished(output)) {
      reload.outputs.add(output);
      reload.isDue = true;
      // Before the file changes, as this process may be killed at any moment.
      mark(output);
    }
    if (isNew) replace(output, bytes);
  }

  /** Starts the commands that are due. To be called when all their files are written. */
  start(): void {
    if (!this.#isWorking) this.#working = this.#work().catch(this.#failure.reject);
  }

  /** Waits for the commands that run or are due, and retries none. Returns the exit code of one that has failed, or 0. */
  async finish(): Promise<number> {
    this.#isFinishing = true;
    this.start();
    await Promise.race([this.failure, this.#working]);
    return this.#reloads.findLast(({ failures }) => failures > 0)?.code ?? 0;
  }

  /** Whether an earlier process ended before its reload succeeded. */
  #isUnfinished(output: string): boolean {
    return isMarked(output) && !this.#reloads.some(({ outputs }) => outputs.has(output));
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    for (let wasCut = false; ;) {
      const round = this.#reloads.filter(({ isDue, state }) => isDue && state === "idle");
      if (round.length === 0) break;
      for (const reload of round) reload.isDue = false;
      let isCut = false;
      for (const reload of round) {
        // A change during the round must reach the earlier commands first, so the rest waits for the next round. That
        // one is completed, or constant changes would starve the later commands.
        isCut ||= reload.isDue && !wasCut;
        if (isCut) reload.isDue = true;
        else await this.#takeTurn(reload);
      }
      wasCut = isCut;
      if (!this.#isFinishing) await Bun.sleep(ROUND_PAUSE_MS);
    }
    this.#isWorking = false;
  }

  async #takeTurn(reload: Reload): Promise<void> {
    const { hungMs } = this.#options;
    const attempt = this.#attempt(reload);
    if (hungMs === undefined) await attempt;
    else if (!(await endsWithin(hungMs, attempt))) this.#release(reload, "hung");
  }

  async #attempt(reload: Reload): Promise<void> {
    clearTimeout(reload.retry);
    reload.state = "running";
    reload.code = await this.#options.run(["/bin/sh", "-c", reload.command]);
    reload.failures = reload.code === 0 ? 0 : reload.failures + 1;
    this.#release(reload, "idle");
    if (reload.isDue) this.start();
    else if (reload.code === 0) {
      for (const output of reload.outputs) unmark(output);
      reload.outputs.clear();
    } else reload.retry = setTimeout(() => this.#retry(reload), retryPauseMs(reload.failures));
  }

  /** Writes the files that have waited for the command. @throws CommandFailed */
  #release(reload: Reload, state: "idle" | "hung"): void {
    reload.state = state;
    for (const [output, bytes] of reload.held) this.write(output, bytes, reload.command);
    reload.held.clear();
  }

  #retry(reload: Reload): void {
    if (this.#isFinishing) return;
    reload.isDue = true;
    this.start();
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

function unmark(output: string): void {
  try {
    rmSync(markOf(output), { force: true });
  } catch {
    // If the marker could not be created, there is none to remove.
  }
}

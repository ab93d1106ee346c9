import { existsSync, mkdirSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import { messageOf } from "../../base/index.ts";
import type { KonsulFsm } from "../../fsm/index.ts";
import { History } from "../../history/index.ts";
import type { Identity } from "../../node/index.ts";
import { copyDatabase, databaseFiles } from "../../storage/index.ts";
import { lineageOf } from "../identity.ts";
import { createSystemClock } from "../system-clock.ts";
import { unfinished } from "../unfinished.ts";

const FILE = "history.db";

/**
 * Carries a server's history over to the recovered directory, since old values are needed most after a disaster. Its
 * failure never stops a recovery.
 */
export class RecoveredHistory {
  readonly #from: string;
  /** A temporary directory. */
  readonly #copy: string;
  readonly #half: ReturnType<typeof unfinished>;
  #history: History | undefined;
  /** Why the history cannot be carried over. */
  problem: string | undefined;

  constructor(folder: string, copy: string) {
    this.#from = folder;
    this.#copy = copy;
    this.#half = unfinished(copy);
  }

  /**
   * Copies the file, and adds what the log has beyond it. The state must not have applied anything yet. `lastIndex` is
   * the last state index that the recovery keeps, if it drops entries.
   */
  async follow(fsm: KonsulFsm, identity: Identity, lastIndex = Infinity): Promise<void> {
    if (!existsSync(join(this.#from, FILE))) return;
    await this.#try(async () => {
      mkdirSync(this.#copy, { mode: 0o700 });
      copyDatabase(join(this.#from, FILE), this.#copy);
      const history = new History({
        path: join(this.#copy, FILE),
        lineage: lineageOf(identity),
        keptMs: Number.MAX_SAFE_INTEGER,
        bytesMax: Number.MAX_SAFE_INTEGER,
        clock: createSystemClock(),
        isShortOfSpace: () => false,
        warn: (message) => void (this.problem ??= message),
      });
      this.#history = history;
      await history.open(fsm);
      // Another release has applied them here. An undo would bring their values back.
      if (history.passedUntil > lastIndex) throw new Error("it has changes of the dropped entries");
    });
  }

  /** Moves it into the directory of a new epoch. */
  async moveTo(folder: string, identity: Identity): Promise<void> {
    const history = this.#history;
    if (history !== undefined)
      await this.#try(async () => {
        await history.adopt(lineageOf(identity));
        await history.close();
        for (const file of databaseFiles(join(this.#copy, FILE))) renameSync(file, join(folder, basename(file)));
      });
  }

  /** Removes the temporary directory. */
  async end(): Promise<void> {
    await this.#history?.close();
    this.#half.remove();
  }

  async #try(work: () => Promise<void>): Promise<void> {
    if (this.problem !== undefined) return;
    try {
      await work();
    } catch (cause) {
      this.problem = messageOf(cause);
    }
  }
}

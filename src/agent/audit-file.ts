import { appendFile } from "node:fs/promises";
import type { AuditLine } from "../api/http/index.ts";
import { messageOf } from "../base/index.ts";
import type { Logger } from "../telemetry/index.ts";

/** The number of lines that may wait for a slow disk. Further lines are counted and dropped. */
const WAITING_MAX = 100_000;

/**
 * Appends lines to a file. It opens the file for each batch, so a tool that rotates logs may move it away at any time. No
 * request waits for the file.
 */
export class AuditFile {
  readonly #path: string;
  readonly #logger: Logger;
  #waiting: string[] = [];
  #lost = 0;
  #writing: Promise<void> | undefined;

  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
  }

  write(line: AuditLine): void {
    if (this.#waiting.length < WAITING_MAX) this.#waiting.push(`${JSON.stringify(line)}\n`);
    else this.#lost += 1;
    this.#writing ??= this.#append().finally(() => (this.#writing = undefined));
  }

  /** Resolves when all lines so far have been written or dropped. */
  async settle(): Promise<void> {
    await this.#writing;
  }

  async #append(): Promise<void> {
    while (this.#waiting.length > 0) {
      const lines = this.#waiting;
      this.#waiting = [];
      try {
        await appendFile(this.#path, lines.join(""), { mode: 0o600 });
      } catch (cause) {
        this.#lost += lines.length;
        const reason = messageOf(cause);
        this.#logger.error("Cannot write the audit log", { file: this.#path, lost_lines: this.#lost, reason });
        return;
      }
    }
  }
}

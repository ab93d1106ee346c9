import { appendFile, realpath, rename, stat } from "node:fs/promises";
import { join } from "node:path";
import type { AuditLine } from "../api/http/index.ts";
import { messageOf, printable } from "../base/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { StartOptions } from "./start-options.ts";

/** The number of lines that may wait for a slow disk. Further lines are counted and dropped. */
const WAITING_MAX = 100_000;

/** Undefined: no audit log is kept. The agent creates its data directory before it serves a request. */
export function auditFileOf({
  config,
  isDev,
  logger,
}: Pick<StartOptions, "config" | "isDev" | "logger">): AuditFile | undefined {
  const { isAudited, auditFile, auditBytesMax, dataDir } = config;
  if (!isAudited || (isDev && auditFile === "")) return undefined;
  return new AuditFile(auditFile === "" ? join(dataDir, "audit.log") : auditFile, auditBytesMax, logger);
}

/**
 * Appends lines to a file. It opens the file for each batch, so a tool that rotates logs may move it away at any time. No
 * request waits for the file.
 */
export class AuditFile {
  readonly #path: string;
  readonly #bytesMax: number;
  readonly #logger: Logger;
  #waiting: string[] = [];
  #lost = 0;
  #writing: Promise<void> | undefined;
  /** The size of the file, unless another program has changed it. Infinity: not known. */
  #bytes = Infinity;

  /** `bytesMax`: the size beyond which the file replaces `PATH.1`; 0: never. */
  constructor(path: string, bytesMax: number, logger: Logger) {
    this.#path = path;
    this.#bytesMax = bytesMax;
    this.#logger = logger;
  }

  write(line: AuditLine): void {
    if (this.#waiting.length < WAITING_MAX) this.#waiting.push(`${printable(JSON.stringify(line))}\n`);
    else this.#lost += 1;
    this.#writing ??= this.#drain();
  }

  /** Resolves when all lines so far have been written or dropped. */
  async settle(): Promise<void> {
    await this.#writing;
  }

  async #drain(): Promise<void> {
    // The writes of a Raft batch end in one turn of the event loop. One append for all of them wakes a thread once.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#waiting.length > 0) {
      const lines = this.#waiting;
      this.#waiting = [];
      await this.#append(lines);
    }
    this.#writing = undefined;
  }

  async #append(lines: string[]): Promise<void> {
    try {
      while (lines.length > 0) {
        const count = this.#bytesMax === 0 ? lines.length : await this.#reserve(lines);
        await appendFile(this.#path, lines.slice(0, count).join(""), { mode: 0o600 });
        lines.splice(0, count);
      }
    } catch (cause) {
      this.#lost += lines.length;
      const reason = messageOf(cause);
      this.#logger.error("Cannot write the audit log", { file: this.#path, lost_lines: this.#lost, reason });
    }
  }

  /** Makes room for at least the first of these lines, and returns how many of them fit. */
  async #reserve(lines: readonly string[]): Promise<number> {
    let count = 0;
    for (const line of lines) {
      const bytes = Buffer.byteLength(line);
      if (this.#bytes + bytes > this.#bytesMax) {
        if (count > 0) break;
        this.#bytes = await this.#rotateFor(bytes);
      }
      this.#bytes += bytes;
      count += 1;
    }
    return count;
  }

  /** Rotates the file if it really has no room for so many bytes. Returns its size afterwards. */
  async #rotateFor(bytes: number): Promise<number> {
    const stats = await stat(this.#path).catch(() => undefined);
    if (stats?.isFile() !== true) return 0;
    if (stats.size === 0 || stats.size + bytes <= this.#bytesMax) return stats.size;
    // A link to another disk stays in place.
    const file = await realpath(this.#path);
    await rename(file, `${file}.1`);
    return 0;
  }
}

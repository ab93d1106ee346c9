import { join } from "node:path";
import { RepeatedRejections, type AuditLine, type AuditLog } from "../api/http/index.ts";
import { messageOf, printable, type Clock } from "../base/index.ts";
import {
  diskCall,
  isFile,
  isPipe,
  LineQueue,
  SerialTask,
  standardStreamAt,
  type StandardStream,
} from "../disk/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { StartOptions } from "./start-options.ts";

/** The total length of the lines that may wait for a slow disk: about 100,000 lines. Further lines are counted and dropped. */
const WAITING_LENGTH_MAX = 32 * 1024 * 1024;
const TOO_SLOW = "its disk is too slow";

/** Undefined: no audit log is kept. The agent creates its data directory before it serves a request. */
export function auditFileOf(
  options: Pick<StartOptions, "config" | "isDev" | "clock" | "logger">,
): AuditFile | undefined {
  const { config, isDev } = options;
  const { isAudited, auditFile, auditBytesMax, dataDir } = config;
  if (!isAudited || (isDev && auditFile === "")) return undefined;
  return new AuditFile(auditFile === "" ? join(dataDir, "audit.log") : auditFile, auditBytesMax, options);
}

/**
 * Appends lines to a file. It opens the file for each batch, so a tool that rotates logs may move it away at any time. No
 * request waits for the file.
 */
export class AuditFile implements AuditLog {
  readonly #path: string;
  readonly #stream: StandardStream | undefined;
  readonly #bytesMax: number;
  readonly #logger: Logger;
  readonly #queue = new LineQueue({
    lengthMax: WAITING_LENGTH_MAX,
    write: async (lines) => this.#append(lines),
    onDropped: (count) => this.#reportLoss(count, TOO_SLOW),
  });
  readonly #rejections: RepeatedRejections<AuditLine>;
  readonly #inspected: Promise<void>;
  /** Whether new lines displace old ones. A pipe or a device never rotates. */
  #rotates: boolean;
  #lost = 0;
  readonly #probes = new SerialTask(async () => this.#probe());
  #isProbed = false;
  /** Why the file cannot be opened. It ends with the first probe that succeeds. */
  #openFailure: string | undefined;
  /** Why the last lines were lost although the file opens, as on a full disk. It ends with the next line. */
  #writeFailure: string | undefined;
  /** The size of the file, unless another program has changed it. Infinity: not known. */
  #bytes = Infinity;

  /** `bytesMax`: the size beyond which the file replaces `PATH.1`; 0: never. */
  constructor(path: string, bytesMax: number, { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#path = path;
    this.#stream = standardStreamAt(path);
    this.#bytesMax = bytesMax;
    this.#logger = logger;
    this.#rejections = new RepeatedRejections(clock, (line) => this.write(line));
    this.#rotates = bytesMax > 0;
    this.#inspected = this.#inspect();
  }

  write(line: AuditLine): void {
    this.#queue.add(`${printable(JSON.stringify(line))}\n`);
  }

  writeRejection(route: string, line: AuditLine): void {
    if (this.#rotates) this.#rejections.note(route, line);
    else this.write(line);
  }

  /** Why lines are being lost; undefined: none are. The first call probes the file, and so does each while it cannot be opened. */
  problem(): string | undefined {
    if (!this.#isProbed || this.#openFailure !== undefined) void this.#probes.run();
    this.#isProbed = true;
    return this.#queue.isFull ? TOO_SLOW : (this.#openFailure ?? this.#writeFailure);
  }

  /** Writes the pending counts. Resolves when all lines so far have been written or dropped. */
  async close(): Promise<void> {
    this.#rejections.summarize();
    await Promise.all([this.#inspected, this.#queue.settle(), this.#probes.settle()]);
  }

  async #inspect(): Promise<void> {
    const stats = this.#rotates ? await diskCall("stat", this.#path).catch(() => undefined) : undefined;
    if (stats !== undefined && !isFile(stats)) this.#rotates = false;
  }

  async #probe(): Promise<void> {
    if (this.#stream !== undefined) return;
    const stats = await diskCall("stat", this.#path).catch(() => undefined);
    // Opening a pipe waits for its reader, and closing it ends that reader's input.
    const opened = isPipe(stats) ? Promise.resolve() : diskCall("appendFile", this.#path, "", { mode: 0o600 });
    this.#openFailure = await opened.then(() => undefined, messageOf);
    if (this.#openFailure !== undefined) this.#writeFailure = undefined;
  }

  async #append(lines: string[]): Promise<void> {
    try {
      if (this.#stream !== undefined) await this.#stream(lines);
      else await this.#appendToFile(lines);
      this.#writeFailure = undefined;
    } catch (cause) {
      this.#writeFailure = messageOf(cause);
      this.#isProbed = false;
      this.#reportLoss(lines.length, this.#writeFailure);
    }
  }

  /** Removes the written lines from the list. */
  async #appendToFile(lines: string[]): Promise<void> {
    while (lines.length > 0) {
      const count = this.#bytesMax === 0 ? lines.length : await this.#reserve(lines);
      await diskCall("appendFile", this.#path, lines.slice(0, count).join(""), { mode: 0o600 });
      lines.splice(0, count);
    }
  }

  #reportLoss(count: number, reason: string): void {
    this.#lost += count;
    this.#logger.error("Cannot write the audit log", { file: this.#path, lost_lines: this.#lost, reason });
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
    const stats = await diskCall("stat", this.#path).catch(() => undefined);
    if (stats === undefined || !isFile(stats)) return 0;
    if (stats.size === 0 || stats.size + bytes <= this.#bytesMax) return stats.size;
    // A link to another disk stays in place.
    const file = await diskCall("realpath", this.#path);
    await diskCall("rename", file, `${file}.1`);
    return 0;
  }
}

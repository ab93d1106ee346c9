import { basename, dirname, extname, join } from "node:path";
import { codeOf, messageOf } from "../../../base/index.ts";
import type { Settings } from "../../../config/consul/index.ts";
import { diskCall, isDirectory, LineQueue, LOG_LENGTH_MAX, standardError } from "../../../disk/index.ts";
import { unreadable } from "../../index.ts";

const DAY_MS = 86_400_000;
/** Any write may create the file, after an external rotation. */
const CREATION = { mode: 0o640 };

export interface LogFileLimits {
  /** Rotate at this size; 0: no limit. */
  readonly bytesMax: number;
  /** Rotate at this age. */
  readonly ageMsMax: number;
  /** Rotated files to keep. 0: all; negative: none. */
  readonly filesMax: number;
}

/** The configured `log_file`; undefined: none. @throws CommandFailed */
export async function logFileOf(settings: Settings): Promise<LogFile | undefined> {
  const path = settings.text("log_file");
  if (path === undefined) return undefined;
  const ageMsMax = settings.duration("log_rotate_duration") ?? 0;
  return LogFile.open(path, {
    bytesMax: settings.number("log_rotate_bytes") ?? 0,
    // As in Consul, 0 means a day.
    ageMsMax: ageMsMax === 0 ? DAY_MS : ageMsMax,
    filesMax: settings.number("log_rotate_max_files") ?? 0,
  });
}

/**
 * A copy of the log, rotated to timestamped names as by Consul. The file is reopened for each write, so an external tool
 * may rotate it too.
 */
export class LogFile {
  readonly #path: string;
  readonly #limits: LogFileLimits;
  readonly #queue = new LineQueue({
    lengthMax: LOG_LENGTH_MAX,
    write: async (lines) => this.#append(lines),
    onDropped: (count) => standardError.writeLine(`==> log_file: ${count} lines were dropped: its disk was too slow`),
  });
  #bytes = 0;
  #since = 0;
  #count = 0;
  #isFailing = false;

  private constructor(path: string, limits: LogFileLimits) {
    [this.#path, this.#limits] = [path, limits];
  }

  /** @throws CommandFailed if the file cannot be written */
  static async open(path: string, limits: LogFileLimits): Promise<LogFile> {
    const stats = await diskCall("stat", path).catch(() => undefined);
    const file = new LogFile(path.endsWith("/") || isDirectory(stats) ? join(path, "consul.log") : path, limits);
    try {
      await diskCall("mkdir", dirname(file.#path), { recursive: true });
      await file.#open();
    } catch (cause) {
      throw unreadable(file.#path, cause);
    }
    return file;
  }

  write(line: string): void {
    this.#queue.add(`${line}\n`);
  }

  async settle(): Promise<void> {
    await this.#queue.settle();
  }

  async #append(lines: readonly string[]): Promise<void> {
    const { bytesMax, ageMsMax } = this.#limits;
    const isFull = (more: number): boolean => bytesMax > 0 && this.#bytes + more >= bytesMax;
    try {
      for (let at = 0; at < lines.length;) {
        if (isFull(0) || Date.now() - this.#since >= ageMsMax) await this.#rotate();
        const from = at;
        let bytes = 0;
        while (at < lines.length && !isFull(bytes)) bytes += Buffer.byteLength(lines[at++] ?? "");
        await diskCall("appendFile", this.#path, lines.slice(from, at).join(""), CREATION);
        this.#bytes += bytes;
      }
      this.#isFailing = false;
    } catch (cause) {
      // The log also goes to standard output, so a full disk must not stop the agent.
      if (!this.#isFailing) standardError.writeLine(`==> log_file: ${messageOf(cause)}`);
      this.#isFailing = true;
    }
  }

  async #open(): Promise<void> {
    await diskCall("appendFile", this.#path, "", CREATION);
    const { size, birthtimeMs } = await diskCall("stat", this.#path);
    this.#bytes = size;
    // Some file systems do not record the creation time.
    this.#since = birthtimeMs === 0 ? Date.now() : birthtimeMs;
  }

  async #rotate(): Promise<void> {
    const directory = dirname(this.#path);
    const ending = extname(this.#path);
    const start = `${basename(this.#path, ending)}-`;
    this.#count += 1;
    // Consul uses nanoseconds, so that names sort by age.
    const time = `${Date.now()}${String(this.#count % 1e6).padStart(6, "0")}`;
    const rotated = join(directory, `${start}${time}${ending === "" ? ".log" : ending}`);
    await diskCall("rename", this.#path, rotated).catch((cause: unknown) => {
      // An external tool has rotated the file.
      if (codeOf(cause) !== "ENOENT") throw cause;
    });
    const { filesMax } = this.#limits;
    const old = (await diskCall("readdir", directory)).filter(
      (name) => name.startsWith(start) && /^\d{19}\./.test(name.slice(start.length)),
    );
    const gone = filesMax === 0 ? [] : old.toSorted().slice(0, Math.max(0, old.length - Math.max(0, filesMax)));
    for (const name of gone) await diskCall("rm", join(directory, name), { force: true });
    await this.#open();
  }
}

import { appendFileSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import { messageOf } from "../../../base/index.ts";
import type { Settings } from "../../../config/consul/index.ts";
import { readOrFail } from "../../index.ts";
import { printError } from "../output.ts";

const DAY_MS = 86_400_000;

export interface LogFileLimits {
  /** Rotate at this size; 0: no limit. */
  readonly bytesMax: number;
  /** Rotate at this age. */
  readonly ageMsMax: number;
  /** Rotated files to keep. 0: all; negative: none. */
  readonly filesMax: number;
}

/** The configured `log_file`; undefined: none. @throws CommandFailed */
export function logFileOf(settings: Settings): LogFile | undefined {
  const path = settings.text("log_file");
  if (path === undefined) return undefined;
  const ageMsMax = settings.duration("log_rotate_duration") ?? 0;
  return new LogFile(path, {
    bytesMax: settings.number("log_rotate_bytes") ?? 0,
    // As in Consul, 0 means a day.
    ageMsMax: ageMsMax === 0 ? DAY_MS : ageMsMax,
    filesMax: settings.number("log_rotate_max_files") ?? 0,
  });
}

/**
 * A copy of the log, rotated to timestamped names as by Consul. The file is reopened for each line, so an external tool
 * may rotate it too.
 */
export class LogFile {
  readonly #path: string;
  readonly #limits: LogFileLimits;
  #bytes = 0;
  #since = 0;
  #count = 0;
  #isFailing = false;

  /** @throws CommandFailed if the file cannot be written */
  constructor(path: string, limits: LogFileLimits) {
    const isDirectory = path.endsWith("/") || statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
    this.#path = isDirectory ? join(path, "consul.log") : path;
    this.#limits = limits;
    readOrFail(this.#path, () => {
      mkdirSync(dirname(this.#path), { recursive: true });
      this.#open();
    });
  }

  write(line: string): void {
    try {
      const text = `${line}\n`;
      const { bytesMax, ageMsMax } = this.#limits;
      const isFull = bytesMax > 0 && this.#bytes >= bytesMax;
      if (isFull || Date.now() - this.#since >= ageMsMax) this.#rotate();
      appendFileSync(this.#path, text);
      this.#bytes += Buffer.byteLength(text);
      this.#isFailing = false;
    } catch (cause) {
      // The log also goes to standard output, so a full disk must not stop the agent.
      if (!this.#isFailing) printError(`==> log_file: ${messageOf(cause)}`);
      this.#isFailing = true;
    }
  }

  #open(): void {
    appendFileSync(this.#path, "", { mode: 0o640 });
    const { size, birthtimeMs } = statSync(this.#path);
    this.#bytes = size;
    // Some file systems do not record the creation time.
    this.#since = birthtimeMs === 0 ? Date.now() : birthtimeMs;
  }

  #rotate(): void {
    const directory = dirname(this.#path);
    const ending = extname(this.#path);
    const start = `${basename(this.#path, ending)}-`;
    this.#count += 1;
    // Consul uses nanoseconds, so that names sort by age.
    const time = `${Date.now()}${String(this.#count % 1e6).padStart(6, "0")}`;
    renameSync(this.#path, join(directory, `${start}${time}${ending === "" ? ".log" : ending}`));
    const { filesMax } = this.#limits;
    const old = readdirSync(directory).filter(
      (name) => name.startsWith(start) && /^\d{19}\./.test(name.slice(start.length)),
    );
    const gone = filesMax === 0 ? [] : old.toSorted().slice(0, Math.max(0, old.length - Math.max(0, filesMax)));
    for (const name of gone) rmSync(join(directory, name));
    this.#open();
  }
}

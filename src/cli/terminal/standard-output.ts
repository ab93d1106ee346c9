import { fstatSync, statSync, writeSync } from "node:fs";
import { codeOf, printable } from "../../base/index.ts";

/** A pipe takes this much in one piece. */
const DIRECT_BYTES_MAX = 4096;

/**
 * Standard output or standard error. `process.stdout` loads Node's streams, which takes a short command a third of its
 * time. So the first write goes to the descriptor directly, if it is short, and only later ones use the stream.
 */
export class OutputChannel {
  readonly #descriptor: 1 | 2;
  readonly #onError: (cause: unknown) => void;
  #stream: NodeJS.WriteStream | undefined;
  #hasWritten = false;

  constructor(descriptor: 1 | 2, onError: (cause: unknown) => void) {
    this.#descriptor = descriptor;
    this.#onError = onError;
  }

  get isTerminal(): boolean {
    // Only the stream knows for sure, but files, pipes and the null device can be ruled out without it.
    const target = fstatSync(this.#descriptor);
    if (!target.isCharacterDevice()) return false;
    // Windows has no such file.
    return target.rdev !== statSync("/dev/null", { throwIfNoEntry: false })?.rdev && this.#open().isTTY;
  }

  /** The present width of a terminal. Undefined: this is no terminal, or it does not know its width. */
  get columns(): number | undefined {
    return (this.isTerminal && this.#open().columns) || undefined;
  }

  /** `done` is called when the output is taken. */
  write(output: string | Uint8Array, done?: () => void): void {
    const rest = this.#hasWritten ? output : this.#writeDirectly(output);
    this.#hasWritten = true;
    if (rest.length === 0) return done?.();
    this.#open().write(rest, () => done?.());
  }

  /** Resolves when all output is taken. The end of the process drops the rest. */
  async end(): Promise<void> {
    const stream = this.#stream;
    if (stream !== undefined) await new Promise<void>((resolve) => void stream.end(resolve));
  }

  #open(): NodeJS.WriteStream {
    return (this.#stream ??= (this.#descriptor === 1 ? process.stdout : process.stderr).on("error", this.#onError));
  }

  /** Returns what is left for the stream, which also reports any error. */
  #writeDirectly(output: string | Uint8Array): Uint8Array {
    const bytes = typeof output === "string" ? Buffer.from(output) : output;
    if (bytes.length > DIRECT_BYTES_MAX) return bytes;
    try {
      return bytes.subarray(writeSync(this.#descriptor, bytes));
    } catch {
      return bytes;
    }
  }
}

/** A closed standard error must not make a command fail. */
export const stderr = new OutputChannel(2, () => undefined);

/** The process ends when standard output takes no more: its reader has ended, or the disk is full. */
export const stdout = new OutputChannel(1, (cause) => {
  // A reader such as `head` closes the pipe when it has enough. That needs no message.
  if (cause instanceof Error && codeOf(cause) !== "EPIPE")
    stderr.write(`konsul: Cannot write to standard output: ${cause.message}\n`);
  process.exit(1);
});

/** Resolves when the output is taken, so that a long output is never held as a whole. */
export async function write(output: string | Uint8Array): Promise<void> {
  await new Promise<void>((resolve) => stdout.write(output, resolve));
}

/** A name for standard output. On a terminal its control characters are escaped, and a program gets it exactly. */
export function onTerminal(name: string): string {
  return stdout.isTerminal ? printable(name) : name;
}

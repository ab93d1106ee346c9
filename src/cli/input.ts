import { closeSync, createReadStream, openSync, readSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jsonProblem } from "../bulk/json-problem.ts";
import { decodeText, readTextFile } from "../config/index.ts";
import { pathExists } from "../disk/index.ts";
import { CommandFailed, unreadable, valueOrFail } from "./errors.ts";
import { temporaryFileError } from "./system-error.ts";

// Input arguments. In every command, `-` is standard input and `@FILE` is FILE.

const STANDARD_INPUT = 0;
/** More than any request may have, even as escaped JSON. Imports and restores stream their input. */
const INPUT_BYTES_MAX = 16 * 1024 * 1024;

/** The name of the given file: `@FILE` means FILE, unless a file with the name `@FILE` exists. */
export function inputFileName(given: string): string {
  return given.startsWith("@") && !pathExists(given) ? given.slice(1) : given;
}

/** @throws CommandFailed */
export function readBytes(given: string): Uint8Array {
  try {
    return readLimited(given === "-" ? STANDARD_INPUT : inputFileName(given));
  } catch (cause) {
    throw unreadable(given === "-" ? "standard input" : inputFileName(given), cause);
  }
}

/** A pipe has no size, so the limit applies while the input is read. @throws Error */
export function readLimited(file: string | number): Uint8Array {
  const descriptor = typeof file === "number" ? file : openSync(file, "r");
  try {
    const bytes = Buffer.alloc(INPUT_BYTES_MAX + 1);
    for (let size = 0; size <= INPUT_BYTES_MAX;) {
      const count = readSync(descriptor, bytes, size, bytes.length - size, null);
      if (count === 0) return Buffer.from(bytes.subarray(0, size));
      size += count;
    }
    throw new Error("it has more than 16 MiB, the limit for the input of a command");
  } finally {
    if (descriptor !== file) closeSync(descriptor);
  }
}

/** For readers that take a path. */
export function inputPath(given: string): string {
  return given === "-" ? "/dev/stdin" : inputFileName(given);
}

/** The text of an input in UTF-8. @throws CommandFailed */
export function readText(given: string): string {
  return given === "-" ? textOfInput() : valueOrFail(readTextFile(inputFileName(given), undefined, readLimited));
}

function textOfInput(): string {
  const text = decodeText(readBytes("-"));
  if (text.ok) return text.value;
  throw new CommandFailed(`Cannot read standard input: ${text.error}`);
}

/** The content of an input that may be too large for memory. @throws CommandFailed while it is read */
export async function* streamInput(given: string): AsyncGenerator<Uint8Array> {
  const chunks: AsyncIterable<Uint8Array> = given === "-" ? Bun.stdin.stream() : createReadStream(inputFileName(given));
  try {
    yield* chunks;
  } catch (cause) {
    throw unreadable(given === "-" ? "standard input" : inputFileName(given), cause);
  }
}

export interface TempFile {
  readonly file: string;
  readonly remove: () => void;
}

/** Copies an input that can be read only once, such as a pipe, to a temporary file. */
export async function spoolToTempFile(given: string): Promise<TempFile> {
  return spool(streamInput(given));
}

export async function spool(chunks: AsyncIterable<Uint8Array>): Promise<TempFile> {
  const { unfinished } = await import("../agent/index.ts");
  const file = join(tmpdir(), `konsul-input-${crypto.randomUUID()}`);
  const copy = unfinished(file);
  let fd: number | undefined;
  try {
    const opened = inTemporaryDirectory(() => openSync(file, "wx", 0o600));
    fd = opened;
    for await (const chunk of chunks) inTemporaryDirectory(() => writeFileSync(opened, chunk));
  } catch (cause) {
    copy.remove();
    throw cause;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
  return { file, remove: () => copy.remove() };
}

function inTemporaryDirectory<T>(write: () => T): T {
  try {
    return write();
  } catch (cause) {
    throw temporaryFileError(cause);
  }
}

/** Parses hand-written JSON. Rejects a duplicate field, one of whose values would be lost. @throws CommandFailed */
export function parseJson(text: string, file: string): unknown {
  const problem = jsonProblem(text);
  if (problem !== undefined) throw new CommandFailed(`Error parsing ${file}: ${problem}`);
  return JSON.parse(text);
}

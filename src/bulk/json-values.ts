import { BulkError } from "./error.ts";
import { jsonProblem } from "./json-problem.ts";
import type { Many } from "./plan.ts";

/** One object of a file that holds many. */
export interface JsonObject {
  readonly text: string;
  /** The line where the value begins, counted from 1. */
  readonly line: number;
  /** Whether it is an element of a list. */
  readonly isListed: boolean;
}

const [QUOTE, BACKSLASH, NEWLINE] = [0x22, 0x5c, 0x0a];
const [OPEN, CLOSE, BEGIN, END, COMMA] = [0x7b, 0x7d, 0x5b, 0x5d, 0x2c];
const BYTE_ORDER_MARK = [0xef, 0xbb, 0xbf];
/** More than any key with its value may have. */
const OBJECT_BYTES_MAX = 64 * 1024 * 1024;
const STRICT = new TextDecoder("utf-8", { fatal: true });

/**
 * Splits a stream into JSON objects: one per line, concatenated over several lines, or the elements of a list. It
 * buffers one object at a time and scans each byte once. @throws BulkError that names `file` and the line
 */
export async function* jsonObjects(chunks: Many<Uint8Array>, file: string): AsyncGenerator<JsonObject> {
  const splitter = new Splitter(file);
  for await (const chunk of chunks) yield* splitter.take(chunk);
  splitter.end();
}

class Splitter {
  readonly #file: string;
  /** Parts of the object that is read. */
  #parts: Uint8Array[] = [];
  #size = 0;
  #line = 1;
  #firstLine = 1;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  #isListed = false;
  #isEnded = false;
  #hasObjects = false;
  #position = 0;

  constructor(file: string) {
    this.#file = file;
  }

  *take(chunk: Uint8Array): Generator<JsonObject> {
    let from = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      if (this.#isInString) {
        at = this.#skipString(chunk, at);
        continue;
      }
      const byte = chunk[at] ?? 0;
      if (byte === NEWLINE) this.#line += 1;
      else if (this.#depth === 0) {
        if (byte === OPEN) [from, this.#depth, this.#firstLine] = [at, 1, this.#line];
        else this.#between(chunk, at);
      } else if (byte === QUOTE) this.#isInString = true;
      else if (byte === OPEN || byte === BEGIN) this.#depth += 1;
      else if (byte === CLOSE || byte === END) {
        this.#depth -= 1;
        if (this.#depth === 0) yield this.#finish(chunk.subarray(from, at + 1));
      }
    }
    this.#position += chunk.length;
    if (this.#depth > 0) this.#keep(new Uint8Array(chunk.subarray(from)));
  }

  end(): void {
    // A stray quote or bracket hides the end of its object.
    const problem =
      this.#depth > 0 ? jsonProblem(new TextDecoder().decode(joined(this.#parts)), this.#firstLine) : undefined;
    if (problem !== undefined) throw new BulkError(`Error parsing ${this.#file}: ${problem}`);
    if (!this.#isListed && !this.#hasObjects)
      throw new BulkError(`There is nothing in ${this.#file}: did the export fail?`);
    if (this.#isListed && !this.#isEnded) throw this.#error(this.#line, "ends inside a list: is the file truncated?");
  }

  /** Skips a string, which may be long. Returns the position of its closing quote, or the chunk's length. */
  #skipString(chunk: Uint8Array, from: number): number {
    let at = from;
    if (this.#isEscaped) {
      this.#isEscaped = false;
      at += 1;
    }
    for (;;) {
      const end = chunk.indexOf(QUOTE, at);
      const escape = chunk.subarray(at, end === -1 ? chunk.length : end).indexOf(BACKSLASH);
      if (escape === -1) {
        if (end === -1) return chunk.length;
        this.#isInString = false;
        return end;
      }
      at += escape + 2;
      if (at > chunk.length) {
        this.#isEscaped = true;
        return chunk.length;
      }
    }
  }

  /** Between objects there may be only whitespace, and a list's brackets and commas. */
  #between(chunk: Uint8Array, at: number): void {
    const [byte = 0, position] = [chunk[at], this.#position + at];
    if (byte === 0x20 || byte === 0x09 || byte === 0x0d || byte === BYTE_ORDER_MARK[position]) return;
    // Windows editors may save UTF-16, which begins with a byte order mark.
    if (position === 0 && byte >= 0xfe) throw new BulkError(`${this.#file} is UTF-16: convert it to UTF-8 first`);
    if (byte === BEGIN && !this.#isListed) this.#isListed = true;
    else if (byte === END && this.#isListed && !this.#isEnded) this.#isEnded = true;
    else if (byte !== COMMA || !this.#isListed || this.#isEnded) {
      const isText = byte > 0x20 && byte < 0x7f;
      throw this.#error(
        this.#line,
        isText
          ? `is not JSON: an object is expected where "${String.fromCharCode(byte)}" is`
          : "is not UTF-8: convert it first",
      );
    }
  }

  #keep(part: Uint8Array): void {
    this.#parts.push(part);
    this.#size += part.length;
    if (this.#size > OBJECT_BYTES_MAX) throw this.#error(this.#firstLine, "has an object that is larger than any key");
  }

  #finish(last: Uint8Array): JsonObject {
    const bytes = this.#parts.length === 0 ? last : joined([...this.#parts, last]);
    [this.#parts, this.#size, this.#hasObjects] = [[], 0, true];
    try {
      return { text: STRICT.decode(bytes), line: this.#firstLine, isListed: this.#isListed };
    } catch {
      throw this.#error(this.#firstLine, "is not UTF-8: convert it first, or its values would be corrupted");
    }
  }

  #error(line: number, what: string): BulkError {
    return new BulkError(`Line ${line} of ${this.#file} ${what}`);
  }
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

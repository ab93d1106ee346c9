// Reads a directory piece by piece. The runtime's own functions, also `opendir`, hold all of its names at once.
import { dlopen, FFIType } from "bun:ffi";
import { closeSync, constants, openSync, readdirSync } from "node:fs";
import { LIBC } from "../../base/index.ts";

const BUFFER_BYTES = 64 * 1024;
/** In Linux's `linux_dirent64`. */
const [LENGTH_AT, NAME_AT] = [16, 19];

type ReadEntries = (descriptor: number, buffer: Buffer, bytes: number) => number | bigint;

const readEntries = loadReadEntries();

/** In no order, and perhaps with `.` and `..`. */
export function namesIn(directory: string): Iterable<string> {
  return readEntries === undefined ? readdirSync(directory) : namesByPiece(directory, readEntries);
}

function* namesByPiece(directory: string, read: ReadEntries): Generator<string, void> {
  const descriptor = openSync(directory, constants.O_RDONLY | constants.O_DIRECTORY);
  const buffer = Buffer.allocUnsafe(BUFFER_BYTES);
  try {
    for (;;) {
      const bytes = Number(read(descriptor, buffer, buffer.length));
      if (bytes === 0) return;
      if (bytes < 0) throwErrorOf(directory);
      for (let at = 0; at < bytes; at += buffer.readUInt16LE(at + LENGTH_AT))
        yield buffer.toString("utf8", at + NAME_AT, buffer.indexOf(0, at + NAME_AT));
    }
  } finally {
    closeSync(descriptor);
  }
}

function throwErrorOf(directory: string): never {
  // Only the runtime's own call reveals the error's code.
  readdirSync(directory);
  throw new Error(`reading the directory ${directory} failed`);
}

/** Undefined without Linux and glibc 2.30. */
function loadReadEntries(): ReadEntries | undefined {
  if (process.platform !== "linux") return undefined;
  try {
    const getdents64 = { args: [FFIType.i32, FFIType.ptr, FFIType.u64], returns: FFIType.i64 } as const;
    return dlopen(LIBC, { getdents64 }).symbols.getdents64;
  } catch {
    return undefined;
  }
}

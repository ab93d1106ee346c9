import { accessSync, constants } from "node:fs";
import { readTextFile } from "../../config/index.ts";
import { readBytes, readLimited, readOrFail, readText, valueOrFail } from "../index.ts";

// Consul's commands take `@FILE`, `-` for standard input, or the data itself.

/** @throws CommandFailed */
export function argumentBytes(given: string): Uint8Array {
  if (given === "-") return readBytes(given);
  return given.startsWith("@") ? bytesIn(given.slice(1)) : Buffer.from(given);
}

/** The text, in any supported encoding. @throws CommandFailed */
export function argumentText(given: string): string {
  if (given === "-") return readText(given);
  return given.startsWith("@") ? readTextOf(given.slice(1)) : given;
}

/** The text of a file, in any supported encoding. @throws CommandFailed */
export function readTextOf(file: string): string {
  return valueOrFail(readTextFile(file, undefined, readLimited));
}

/** For data that may be large. @throws CommandFailed */
export function openBlob(file: string): Blob {
  return readOrFail(file, () => {
    accessSync(file, constants.R_OK);
    return Bun.file(file);
  });
}

function bytesIn(file: string): Uint8Array {
  return readOrFail(file, () => readLimited(file));
}

import { statSync } from "node:fs";
import type { Result } from "../../base/index.ts";
import { readSingleToken } from "../../config/index.ts";
import { valueOrFail } from "../errors.ts";
import { RenewedToken } from "./renewed-token.ts";

/** The content of pipes, by source and path. A command may connect several times, but a pipe can be read only once. */
const piped = new Map<string, string>();

/** The present content of a file, or the only one of a pipe. `source` is its flag or variable. @throws CommandFailed */
export function readCredential(
  path: string,
  source: string,
  read: (path: string, source: string) => Result<string, string>,
): string {
  const key = `${source} ${path}`;
  const content = piped.get(key) ?? valueOrFail(read(path, source));
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === false) piped.set(key, content);
  return content;
}

/** @throws CommandFailed */
export function tokenInFile(path: string, source: string): RenewedToken {
  return new RenewedToken({ name: path, read: () => readCredential(path, source, readSingleToken) });
}

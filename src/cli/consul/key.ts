import { UsageError } from "../index.ts";

/** Strips leading slashes, which no key has, so that all commands mean the same key. */
export function normalizeKey(given: string): string {
  return given.replace(/^\/+/, "");
}

/**
 * A key to write. A leading slash is rejected: the application that reads the key may not strip it. @throws UsageError
 */
export function validateNewKey(given: string): string {
  if (given === "") throw new UsageError("Error! Missing KEY argument");
  if (!given.startsWith("/")) return given;
  throw new UsageError(`Error! Failed writing data: Invalid key. Key must not begin with a '/': ${given}`);
}

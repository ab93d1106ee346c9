import { UsageError } from "../index.ts";

/** A key as people write it. No key begins with a slash: it is cut, so that all commands mean the same key. */
export function keyNamed(given: string): string {
  return given.replace(/^\/+/, "");
}

/** A key to be made. A slash in front is refused: the program that will read the key may not cut it. @throws UsageError */
export function newKeyNamed(given: string): string {
  if (given === "") throw new UsageError("Error! Missing KEY argument");
  if (!given.startsWith("/")) return given;
  throw new UsageError(`Error! Failed writing data: Invalid key. Key must not begin with a '/': ${given}`);
}

import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { decodeCheckedRecord, encodeCheckedRecord, messageOf } from "../../base/index.ts";

/** A checksummed file in the data directory, which only its owner can read. */
export class StateFile {
  readonly #path: string | undefined;
  readonly #warn: (why: string) => void;
  #text = "";

  /** Without a path, nothing is stored. `warn` receives the reason why the file cannot be read or written. */
  constructor(path: string | undefined, warn: (why: string) => void) {
    [this.#path, this.#warn] = [path, warn];
  }

  /** The size of the last write. */
  get bytes(): number {
    return this.#text.length;
  }

  /** Returns the result of `take`; undefined: the file is missing or corrupt. */
  read<T>(take: (fields: ReadonlyMap<string, unknown>) => T): T | undefined {
    if (this.#path === undefined || !existsSync(this.#path)) return undefined;
    try {
      const fields = decodeCheckedRecord(readFileSync(this.#path, "utf8"));
      if (fields === undefined) throw new Error("it is corrupt");
      return take(fields);
    } catch (cause) {
      this.#warn(messageOf(cause));
      return undefined;
    }
  }

  /** Replaces the file atomically, and returns whether that worked. `isDurable`: it also survives a power loss. */
  write(fields: Readonly<Record<string, unknown>>, isDurable = false): boolean {
    if (this.#path === undefined) return true;
    const text = encodeCheckedRecord(fields);
    if (text === this.#text) return true;
    try {
      writeFileSync(`${this.#path}.new`, text, { mode: 0o600 });
      if (isDurable) syncToDisk(`${this.#path}.new`);
      renameSync(`${this.#path}.new`, this.#path);
      if (isDurable) syncToDisk(dirname(this.#path));
      this.#text = text;
      return true;
    } catch (cause) {
      this.#warn(messageOf(cause));
      return false;
    }
  }
}

export function syncToDisk(path: string): void {
  const file = openSync(path, "r");
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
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

  write(fields: Readonly<Record<string, unknown>>): void {
    if (this.#path === undefined) return;
    const text = encodeCheckedRecord(fields);
    if (text === this.#text) return;
    this.#text = text;
    try {
      writeFileSync(`${this.#path}.new`, text, { mode: 0o600 });
      renameSync(`${this.#path}.new`, this.#path);
    } catch (cause) {
      this.#warn(messageOf(cause));
    }
  }
}

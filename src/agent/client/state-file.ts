import { decodeCheckedRecord, encodeCheckedRecord, messageOf } from "../../base/index.ts";
import { MirroredFile, readAtStart } from "../../disk/index.ts";

/** A checksummed file in the data directory, which only its owner can read. */
export class StateFile extends MirroredFile {
  readonly #path: string | undefined;
  readonly #warn: (why: string) => void;

  /** Without a path, nothing is stored. `warn` receives the reason why the file cannot be read or written. */
  constructor(path: string | undefined, warn: (why: string) => void, { isDurable = false } = {}) {
    super(path, { warn, isDurable });
    [this.#path, this.#warn] = [path, warn];
  }

  /** For the agent's start. Returns the result of `take`; undefined: the file is missing or corrupt. */
  read<T>(take: (fields: ReadonlyMap<string, unknown>) => T): T | undefined {
    try {
      const text = this.#path === undefined ? undefined : readAtStart(this.#path);
      if (text === undefined) return undefined;
      const fields = decodeCheckedRecord(text);
      if (fields === undefined) throw new Error("it is corrupt");
      return take(fields);
    } catch (cause) {
      this.#warn(messageOf(cause));
      return undefined;
    }
  }

  /** Replaces the file in the background. */
  write(fields: Readonly<Record<string, unknown>>): void {
    if (this.#path !== undefined) this.set(encodeCheckedRecord(fields));
  }
}

import { asDeclared } from "./reply.ts";
import type { KeyEntry } from "./api-types.ts";

/** A key with its value. */
export interface Entry {
  readonly key: string;
  /** The value as text. Bytes that are not UTF-8 become U+FFFD: read binary values with {@link Entry.bytes}. */
  readonly value: string;
  /** The index of the last change. Pass it as `cas`. */
  readonly modifyIndex: number;
  readonly createIndex: number;
  /** When the key expires, if it has a TTL. Absent in events and in past versions. */
  readonly expires?: Date;
  /** The session that holds the key's lock, if any. */
  readonly session?: string;
  /** The exact bytes of the value. */
  bytes(): Uint8Array;
  /** The value, parsed as JSON. `T` is not validated. @throws SyntaxError that names the key */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters
  json<T = unknown>(): T;
}

export function toEntry(wire: KeyEntry): Entry {
  const { expires, session } = wire;
  return Object.assign(
    new StoredEntry(wire),
    typeof expires === "string" ? { expires: new Date(expires) } : {},
    session === undefined ? {} : { session },
  );
}

/** A value in a JSON body. */
export function valueFields(bytes: Uint8Array): Pick<KeyEntry, "value" | "value_base64"> {
  try {
    return { value: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes) };
  } catch {
    return { value_base64: bytes.toBase64() };
  }
}

/** Tells versions apart. The index alone does not, because another cluster can have the same one. */
export function digestOf(entries: readonly KeyEntry[]): string {
  return JSON.stringify(entries.map((one) => [one.key, one.modify_index, one.value, one.value_base64]));
}

class StoredEntry implements Entry {
  readonly key: string;
  readonly value: string;
  readonly modifyIndex: number;
  readonly createIndex: number;
  readonly #base64: string | undefined;

  constructor(wire: KeyEntry) {
    this.#base64 = wire.value_base64;
    this.key = wire.key;
    this.value = wire.value ?? (wire.value_base64 === undefined ? "" : new TextDecoder().decode(this.bytes()));
    this.modifyIndex = wire.modify_index;
    this.createIndex = wire.create_index;
  }

  bytes(): Uint8Array {
    if (this.#base64 === undefined) return new TextEncoder().encode(this.value);
    return Uint8Array.fromBase64(this.#base64);
  }

  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters
  json<T = unknown>(): T {
    try {
      // Some editors begin a file with a byte order mark.
      return asDeclared(JSON.parse(this.value.replace(/^\uFEFF/, "")));
    } catch (cause) {
      throw new SyntaxError(`The value of ${this.key} is not JSON`, { cause });
    }
  }
}

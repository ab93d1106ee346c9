import { isUtf8 } from "node:buffer";
import { fromUtf8, isObject, messageOf, parseMemberKey } from "../../base/index.ts";
import { decodeCommand } from "../../fsm/index.ts";
import { decodeMembership, type Entry } from "../../raft/index.ts";

/** What the JSON of an entry includes. With both, it is lossless. */
export interface Shown {
  /** The values of keys, and not only their sizes. */
  readonly hasValues: boolean;
  /** The secrets of tokens, and their hashes. */
  readonly hasSecrets?: boolean;
}

type Fields = Readonly<Record<string, unknown>>;

/** How a field that JSON has no type for is written. `hidden`: it is left out. */
type Encoding = "utf8" | "base64" | "bigint" | "command" | "hidden";

/** The byte fields of commands that are shown as text. */
const NAMES = new Set(["key", "prefix"]);
/** `rows` and `bytes` are parts of a backup that is restored, which has the tokens. `config` is an auth method's. */
const SECRETS = new Set(["secret", "secretHash", "passwordHash", "config", "rows", "bytes"]);

/**
 * An entry as an object for JSON. With values, it also has what `entryFromJson` needs: the `encodings` of a command's
 * fields by their path, or else the entry's `data`.
 */
export function entryToJson(entry: Entry, shown: Shown): Fields {
  const { index, term, kind, time, chain, data } = entry;
  const fields = { index, term, kind, time_ms: time, chain, bytes: data.length };
  const raw = shown.hasValues && data.length > 0 ? { data: Buffer.from(data).toString("base64") } : {};
  if (kind !== "command")
    return { ...fields, ...(kind === "membership" && { membership: membershipOf(data) }), ...raw };
  try {
    const writer = new FieldsWriter(shown);
    const command = writer.write("command", data);
    return { ...fields, command, ...(shown.hasValues && { encodings: writer.encodings }) };
  } catch (cause) {
    // An unknown command does not stop the dump. It may hold secrets.
    return { ...fields, command: { error: messageOf(cause) }, ...(shown.hasSecrets === true && raw) };
  }
}

function ids(keys: readonly string[]): readonly string[] {
  return keys.map((key) => parseMemberKey(key).id);
}

function membershipOf(data: Uint8Array): unknown {
  const { voters, outgoing, learners, members } = decodeMembership(data);
  const addresses = Object.fromEntries([...members.values()].map(({ id, address }) => [id, address]));
  return { voters: ids(voters), outgoing: ids(outgoing), learners: ids(learners), addresses };
}

/** Converts the fields of one command, and notes their encodings. A path is like `command.operations.0.key`. */
class FieldsWriter {
  readonly encodings: Record<string, Encoding> = {};
  readonly #shown: Shown;

  constructor(shown: Shown) {
    this.#shown = shown;
  }

  write(path: string, value: unknown): unknown {
    const name = path.split(".").findLast((part) => !/^\d+$/.test(part)) ?? "";
    if (value instanceof Uint8Array) return this.#bytes(path, name, value);
    if (typeof value === "bigint") return this.#as(path, "bigint", value.toString());
    if (this.#shown.hasSecrets !== true) {
      if (SECRETS.has(name) && !Array.isArray(value)) return this.#as(path, "hidden", "(secret)");
      if (name === "detail" && typeof value === "string") return this.#detail(path, value);
    }
    return mapFields(path, value, (inner, field) => this.write(inner, field));
  }

  #bytes(path: string, name: string, bytes: Uint8Array): unknown {
    if (name === "command") return this.#as(path, "command", this.write(path, decodeCommand(bytes)));
    if (NAMES.has(name) && isUtf8(bytes)) return this.#as(path, "utf8", fromUtf8(bytes));
    const { hasValues, hasSecrets = false } = this.#shown;
    if (!hasValues || (SECRETS.has(name) && !hasSecrets)) return this.#as(path, "hidden", `(${bytes.length} bytes)`);
    return this.#as(path, "base64", Buffer.from(bytes).toString("base64"));
  }

  /** The fields of Consul's API, as JSON: those of a token hold its secret. */
  #detail(path: string, text: string): unknown {
    const inner = new FieldsWriter(this.#shown);
    const cleaned = JSON.stringify(inner.write("", JSON.parse(text)));
    return Object.keys(inner.encodings).length === 0 ? text : this.#as(path, "hidden", cleaned);
  }

  #as(path: string, encoding: Encoding, value: unknown): unknown {
    this.encodings[path] = encoding;
    return value;
  }
}

/** Maps the members of an array or an object. Any other value stays. */
export function mapFields(path: string, value: unknown, map: (path: string, field: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map((one: unknown, at) => map(`${path}.${at}`, one));
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, map(`${path}.${name}`, field)]));
}

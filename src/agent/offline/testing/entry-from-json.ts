import { isObject, utf8 } from "../../../base/index.ts";
import { encodeCommand, type Command } from "../../../fsm/index.ts";
import type { Entry } from "../../../raft/index.ts";
import { mapFields } from "../entry-json.ts";

type Fields = Readonly<Record<string, unknown>>;

/** The entry that `entryToJson` was given. @throws Error if the JSON lacks a part of it */
export function entryFromJson(json: Fields): Entry {
  const { index, term, kind, time_ms: time, chain, bytes, data, command, encodings } = json;
  const raw = typeof data === "string" ? Uint8Array.fromBase64(data) : bytes === 0 ? new Uint8Array(0) : undefined;
  const content = raw ?? (isObject(encodings) ? read("command", command, encodings) : undefined);
  if (!(content instanceof Uint8Array))
    throw new Error(`Entry ${String(index)} is incomplete: print it with --secrets`);
  if (kind !== "noop" && kind !== "command" && kind !== "membership" && kind !== "check")
    throw new Error(`Entry ${String(index)} has the unknown kind ${String(kind)}`);
  return { index: Number(index), term: Number(term), kind, time: Number(time), chain: Number(chain), data: content };
}

function read(path: string, value: unknown, encodings: Fields): unknown {
  const encoding = encodings[path];
  if (encoding === "hidden") throw new Error(`${path} is hidden: print the entry with --secrets`);
  if (encoding === "utf8") return utf8(String(value));
  if (encoding === "base64") return Uint8Array.fromBase64(String(value));
  if (encoding === "bigint") return BigInt(String(value));
  const fields = mapFields(path, value, (inner, field) => read(inner, field, encodings));
  return encoding === "command" ? encodeCommand(fields as Command) : fields;
}

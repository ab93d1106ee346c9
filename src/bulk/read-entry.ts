import { isBase64 } from "../base/base64.ts";
import { formatDuration, parseDuration } from "../base/duration.ts";
import { parseExact } from "../base/exact-json.ts";
import { suggestion } from "../base/suggestion.ts";
import { foundOf, toFields, type Entry, type Fields, type Found } from "./entry.ts";
import { BulkError, UnclearFormat } from "./error.ts";
import { jsonProblem } from "./json-problem.ts";
import { jsonObjects, type JsonObject } from "./json-values.ts";
import type { Many } from "./plan.ts";

const OWN_FIELDS = ["key", "value", "value_base64", "flags", "ttl"];
/** Fields of the API that an import ignores, because the keys get new values for them. */
const IGNORED_FIELDS = ["create_index", "modify_index", "lock_index", "session", "leased", "ephemeral"];
const TTL_MS = { min: 1000, max: 366 * 86_400_000 };
const CONSUL_FIELDS = ["key", "flags", "value", "namespace", "partition"];
const FLAGS_MAX = 2n ** 64n - 1n;

export interface EntryInput {
  readonly file: string;
  readonly isConsul: boolean;
  /**
   * For each order of fields, the error for the first line whose value may be base64. A line in that order whose value
   * can only be text clears it.
   */
  readonly doubts?: Map<string, string | undefined>;
}

export type FileEntry = Found & { readonly place: string };

/** The entries of a file. @throws BulkError; UnclearFormat only after the last entry, so read a file twice */
export async function* readEntries(chunks: Many<Uint8Array>, input: EntryInput): AsyncGenerator<FileEntry> {
  const doubts = new Map<string, string | undefined>();
  for await (const object of jsonObjects(chunks, input.file)) yield readEntry(object, { ...input, doubts });
  for (const doubt of doubts.values()) if (doubt !== undefined) throw new UnclearFormat(doubt);
}

/** @throws BulkError that names line, key and field */
export function readEntry(object: JsonObject, { file, isConsul, doubts }: EntryInput): FileEntry {
  const place = `Line ${object.line} of ${file}`;
  const problem = jsonProblem(object.text, object.line);
  if (problem !== undefined) throw new BulkError(`Error parsing ${file}: ${problem}`);
  const fields = toFields(parseExact(object.text));
  // Consul's own API writes its names with a capital letter.
  const consul = "Key" in fields ? lowerCase(fields) : fields;
  const { key } = consul;
  if (typeof key !== "string" || key === "") throw new BulkError(`${place} has no key`);
  const named = `${place}, key ${JSON.stringify(key)}`;
  if (!key.isWellFormed()) throw new BulkError(`${named}: the key is not valid Unicode`);
  if (isConsul || consul !== fields || isFromConsul(fields, object, named, doubts))
    return { ...foundOf(consulEntry(consul, key, named), consul), place };
  // Alone, `expires` would be a TTL that is lost.
  const known = [
    ...OWN_FIELDS,
    ...IGNORED_FIELDS,
    ...(["ttl", "session", "leased"].some((name) => name in fields) ? ["expires"] : []),
  ];
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new BulkError(`${named}: "${unknown}" is not a known field${suggestion(unknown, OWN_FIELDS)}`);
  return { ...foundOf({ ...entryOf(fields, key, named), ...ttlOf(fields, named) }, fields), place };
}

function ttlOf({ ttl }: Fields, named: string): Pick<Entry, "ttl"> {
  if (ttl === undefined) return {};
  const ms = typeof ttl === "string" ? (parseDuration(ttl) ?? 0) : 0;
  if (ms >= TTL_MS.min && ms <= TTL_MS.max) return { ttl: formatDuration(ms) };
  throw new BulkError(`${named}: ttl must be a duration from "1s" to "366d": it is ${JSON.stringify(ttl)}`);
}

/**
 * Both kinds of export have the fields key, value and flags, but Consul's values are base64, and Konsul's are text.
 * Only the two tools' own output is taken without doubt: Consul's order in a list, and Konsul's in lines.
 */
function isFromConsul(fields: Fields, { isListed }: JsonObject, named: string, doubts: EntryInput["doubts"]): boolean {
  // Lines that people write have only key and value, and Consul's export has flags but no index.
  if ((!isListed && !("flags" in fields)) || "modify_index" in fields) return false;
  const isOwn = ["value_base64", "ttl", "leased"].some((name) => name in fields);
  if (!isOwn && ("namespace" in fields || "partition" in fields || fields["value"] === null)) return true;
  const order = Object.keys(fields)
    .filter((name) => name !== "ttl" && !IGNORED_FIELDS.includes(name))
    .join()
    .replace("_base64", "");
  if (!isOwn && isListed && order === "key,flags,value") return true;
  const { value } = fields;
  if ((!isListed && order === "key,value,flags") || (value === "" && !isOwn)) return false;
  if (isOwn || typeof value !== "string" || !isBase64(value)) doubts?.set(order, undefined);
  else if (doubts?.has(order) === false)
    doubts.set(
      order,
      `${named}: the values may be text, or base64 as Consul writes it. For text, write one object per line, with the fields in the order key, value, flags`,
    );
  return false;
}

/** Whether an object is a line of `konsul kv export`, whose text must not be decoded as base64. */
export function isNativeLine({ text, isListed }: JsonObject): boolean {
  if (isListed || jsonProblem(text) !== undefined) return false;
  return /^key,value(_base64)?,flags/.test(Object.keys(toFields(JSON.parse(text))).join());
}

function consulEntry(fields: Fields, key: string, named: string): Entry {
  const unknown = Object.keys(fields).find(
    (name) => ![...CONSUL_FIELDS, ...IGNORED_FIELDS].includes(name.replace(/index$/, "_index")),
  );
  if (unknown !== undefined)
    throw new BulkError(
      `${named}: "${unknown}" is not a field of a Consul export${suggestion(unknown, CONSUL_FIELDS)}`,
    );
  const scope = ["namespace", "partition"].find((name) => (fields[name] ?? "") !== "" && fields[name] !== "default");
  if (scope !== undefined)
    throw new BulkError(`${named}: Konsul has only the default ${scope}. Remove the field to import the key there`);
  // Consul writes null for a key without a value, such as a folder.
  return entryOf({ value_base64: fields["value"] ?? "", flags: fields["flags"] }, key, named);
}

function entryOf({ value, value_base64: base64, flags = 0 }: Fields, key: string, named: string): Entry {
  const digits = String(flags);
  if (!/^\d{1,20}$/.test(digits) || BigInt(digits) > FLAGS_MAX)
    throw new BulkError(`${named}: flags must be a whole number from 0 to 2^64-1: it is ${JSON.stringify(flags)}`);
  if ((value === undefined) === (base64 === undefined))
    throw new BulkError(`${named}: exactly one of value and value_base64 is required`);
  if (base64 !== undefined) {
    if (typeof base64 === "string" && isBase64(base64)) return { key, value_base64: base64, flags: digits };
    throw new BulkError(`${named}: the value must be base64 with padding`);
  }
  if (typeof value !== "string")
    throw new BulkError(`${named}: value must be a string: it is ${JSON.stringify(value).slice(0, 40)}`);
  if (!value.isWellFormed()) throw new BulkError(`${named}: value is not valid Unicode`);
  return { key, value, flags: digits };
}

function lowerCase(fields: Fields): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name.toLowerCase(), value]));
}

import { isUtf8 } from "node:buffer";
import { formatDuration, isBase64, jsonProblem, parseDuration, parseExact } from "../../base/index.ts";
import { suggestion } from "../../config/index.ts";
import { toFields } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";
import type { JsonObject } from "./json-values.ts";

/** A key in the format of export and import. Its value is text if it is UTF-8, else base64. */
export interface Entry {
  readonly key: string;
  readonly value?: string;
  readonly value_base64?: string;
  /** Decimal digits: up to 2^64-1. */
  readonly flags: string;
  /** Such as `60s`. It starts again when the key is written. */
  readonly ttl?: string;
}

type Fields = Readonly<Record<string, unknown>>;

const OWN_FIELDS = ["key", "value", "value_base64", "flags", "ttl"];
/** Fields of the API that an import ignores, because the keys get new values for them. */
const IGNORED_FIELDS = ["create_index", "modify_index", "lock_index", "session", "leased"];
const TTL_MS = { min: 1000, max: 366 * 86_400_000 };
const CONSUL_FIELDS = ["key", "flags", "value", "namespace", "partition"];
const FLAGS_MAX = 2n ** 64n - 1n;

export interface EntryInput {
  readonly file: string;
  readonly isConsul: boolean;
  /**
   * For each order of fields, the error for the first line whose value may be base64. A line in that order whose value
   * can only be text clears it, so the caller throws what remains after the last line.
   */
  readonly doubts?: Map<string, string | undefined>;
}

/** `holder`: as `holderOf` gives it. @throws CommandFailed that names line, key and field */
export function readEntry(
  object: JsonObject,
  { file, isConsul, doubts }: EntryInput,
): Entry & { readonly holder?: string } {
  const place = `Line ${object.line} of ${file}`;
  const problem = jsonProblem(object.text, object.line);
  if (problem !== undefined) throw new CommandFailed(`Error parsing ${file}: ${problem}`);
  const fields = toFields(parseExact(object.text));
  // Consul's own API writes its names with a capital letter.
  const consul = "Key" in fields ? lowerCase(fields) : fields;
  const { key } = consul;
  if (typeof key !== "string" || key === "") throw new CommandFailed(`${place} has no key`);
  const named = `${place}, key ${JSON.stringify(key)}`;
  if (!key.isWellFormed()) throw new CommandFailed(`${named}: the key is not valid Unicode`);
  const holder = holderOf(consul);
  const held = holder === undefined ? {} : { holder };
  if (isConsul || consul !== fields || isFromConsul(fields, object, named, doubts))
    return { ...consulEntry(consul, key, named), ...held };
  // Alone, `expires` would be a TTL that is lost.
  const known = [...OWN_FIELDS, ...IGNORED_FIELDS, ...("ttl" in fields || holder !== undefined ? ["expires"] : [])];
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new CommandFailed(`${named}: "${unknown}" is not a known field${suggestion(unknown, OWN_FIELDS)}`);
  return { ...entryOf(fields, key, named), ...ttlOf(fields, named), ...held };
}

/** The flags by which Consul's lock libraries recognise the keys of semaphores. */
export const SEMAPHORE_FLAGS = "16210313421097356768";

/** Why a key, as the API lists it, must not be written elsewhere: its copy would outlive the holder. */
export function holderOf({ session, leased }: Fields): "locked" | "leased" | undefined {
  if (typeof session === "string" && session !== "") return "locked";
  return leased === true ? "leased" : undefined;
}

function ttlOf({ ttl }: Fields, named: string): Pick<Entry, "ttl"> {
  if (ttl === undefined) return {};
  const ms = typeof ttl === "string" ? (parseDuration(ttl) ?? 0) : 0;
  if (ms >= TTL_MS.min && ms <= TTL_MS.max) return { ttl: formatDuration(ms) };
  throw new CommandFailed(`${named}: ttl must be a duration from "1s" to "366d": it is ${JSON.stringify(ttl)}`);
}

/**
 * Both kinds of export have the fields key, value and flags, but Consul's values are base64, and Konsul's are text.
 * Only the order of the fields tells them apart. @throws CommandFailed if the order does not decide it
 */
function isFromConsul(fields: Fields, { isListed }: JsonObject, named: string, doubts: EntryInput["doubts"]): boolean {
  if (["value_base64", "ttl", "leased"].some((name) => name in fields)) return false;
  // Lines that people write have only key and value, and Consul's export has flags but no index.
  if (!isListed && (!("flags" in fields) || "modify_index" in fields)) return false;
  if ("namespace" in fields || "partition" in fields || fields["value"] === null) return true;
  const order = Object.keys(fields)
    .filter((name) => !IGNORED_FIELDS.includes(name))
    .join();
  if (isListed && order === "key,flags,value") return true;
  const { value } = fields;
  if (order === "key,value,flags" || typeof value !== "string" || value === "") return false;
  const doubt = `${named}: this value may be text, or base64 as Consul writes it. Add --consul if it is base64, or order the fields as key, value, flags if it is text`;
  if (!isBase64(value)) doubts?.set(order, undefined);
  else if (isListed || doubts === undefined) throw new CommandFailed(doubt);
  else if (!doubts.has(order) && decodesToText(value)) doubts.set(order, doubt);
  return false;
}

/** Many words, such as `8080` and `prod`, are valid base64 by chance, but hardly that of a text. */
function decodesToText(base64: string): boolean {
  const bytes = Buffer.from(base64, "base64");
  return isUtf8(bytes) && !/(?![\t\r\n])[\p{Cc}\p{Cn}]/u.test(bytes.toString());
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
    throw new CommandFailed(
      `${named}: "${unknown}" is not a field of a Consul export${suggestion(unknown, CONSUL_FIELDS)}`,
    );
  const scope = ["namespace", "partition"].find((name) => (fields[name] ?? "") !== "" && fields[name] !== "default");
  if (scope !== undefined)
    throw new CommandFailed(`${named}: Konsul has only the default ${scope}. Remove the field to import the key there`);
  // Consul writes null for a key without a value, such as a folder.
  return entryOf({ value_base64: fields["value"] ?? "", flags: fields["flags"] }, key, named);
}

function entryOf({ value, value_base64: base64, flags = 0 }: Fields, key: string, named: string): Entry {
  const digits = String(flags);
  if (!/^\d{1,20}$/.test(digits) || BigInt(digits) > FLAGS_MAX)
    throw new CommandFailed(`${named}: flags must be a whole number from 0 to 2^64-1: it is ${JSON.stringify(flags)}`);
  if ((value === undefined) === (base64 === undefined))
    throw new CommandFailed(`${named}: exactly one of value and value_base64 is required`);
  if (base64 !== undefined) {
    if (typeof base64 === "string" && isBase64(base64)) return { key, value_base64: base64, flags: digits };
    throw new CommandFailed(`${named}: the value must be base64 with padding`);
  }
  if (typeof value !== "string")
    throw new CommandFailed(`${named}: value must be a string: it is ${JSON.stringify(value).slice(0, 40)}`);
  if (!value.isWellFormed()) throw new CommandFailed(`${named}: value is not valid Unicode`);
  return { key, value, flags: digits };
}

function lowerCase(fields: Fields): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name.toLowerCase(), value]));
}

/** An entry as the API lists it. */
export function toEntry(listed: unknown): Entry {
  const { key, value, value_base64: base64, flags } = toFields(listed);
  return {
    key: String(key),
    ...(typeof base64 === "string" ? { value_base64: base64 } : { value: String(value) }),
    flags: String(flags),
  };
}

export function valueBytes({ value, value_base64: base64 = "" }: Entry): Buffer {
  return value === undefined ? Buffer.from(base64, "base64") : Buffer.from(value);
}

/** An entry as a line of an export. */
export function lineOf({ flags, ttl, ...rest }: Entry): string {
  return `${JSON.stringify(rest).slice(0, -1)},"flags":${flags}${ttl === undefined ? "" : `,"ttl":"${ttl}"`}}`;
}

/** Its approximate size in a request. */
export function sizeOf({ value, value_base64: base64 = "" }: Entry): number {
  return (value ?? base64).length;
}

/** An entry as an element of Consul's list. */
export function consulTextOf({ key, value, value_base64: base64, flags }: Entry): string {
  const encoded = base64 ?? Buffer.from(value ?? "", "utf8").toString("base64");
  return `\t{\n\t\t"key": ${JSON.stringify(key)},\n\t\t"flags": ${flags},\n\t\t"value": "${encoded}"\n\t}`;
}

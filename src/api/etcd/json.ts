import { isBase64, isObject } from "../../base/index.ts";
import { EncodedList } from "./encoded-list.ts";
import { invalid } from "./errors.ts";
import { fromInt64, type AnyField, type AnyMessage, type Kind, type ValueOf } from "./message.ts";
import { decode, emptyOf } from "./protobuf.ts";
import { REQUEST_LIMITS } from "./request-limits.ts";

/** Reads a message as etcd's JSON has it. Names may be written as `range_end` or as `rangeEnd`. @throws EtcdError */
export function fromJson<M extends AnyMessage>(type: M, json: unknown): ValueOf<M> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the declaration of the message gives these fields
  return read(type, json, "the body") as ValueOf<M>;
}

function read(type: AnyMessage, json: unknown, place: string): Readonly<Record<string, unknown>> {
  if (!isObject(json)) throw invalid(`${place} must be a JSON object`);
  const value = emptyOf(type);
  for (const [name, field] of Object.entries(type.fields)) {
    const given = json[name] ?? json[camelCase(name)];
    if (given === undefined || given === null) continue;
    if (!field.isList) value[name] = readValue(field.kind, given, name);
    else if (!Array.isArray(given)) throw invalid(`${name} must be a list`);
    else if (given.length > REQUEST_LIMITS.itemsMax) throw REQUEST_LIMITS.exceeded("items", name);
    else value[name] = given.map((one) => readValue(field.kind, one, name));
  }
  return value;
}

function readValue(kind: Kind, given: unknown, name: string): unknown {
  if (typeof kind === "object") {
    if ("message" in kind) return read(kind.message(), given, name);
    const place = typeof given === "string" ? kind.names.indexOf(given) : -1;
    return place >= 0 ? place : readInteger("number", given, name);
  }
  if (kind === "flag" && typeof given === "boolean") return given;
  if (kind === "text" && typeof given === "string") return given;
  if (kind === "bytes" && typeof given === "string") return readBytes(given, name);
  if (isInteger(kind)) return readInteger(kind, given, name);
  throw invalid(`${name} has a value of the wrong kind: ${JSON.stringify(given)}`);
}

function isInteger(kind: Kind): boolean {
  return kind === "number" || kind === "id" || kind === "long";
}

/** etcd declares the IDs of members as unsigned, so a `long` may have that form. */
function readInteger(kind: Kind, given: unknown, name: string): number | bigint {
  const value = isWhole(given) ? BigInt(given) : undefined;
  if (value === undefined || value < -(2n ** 63n) || value >= 2n ** (kind === "long" ? 64n : 63n))
    throw invalid(`${name} must be a whole number of 64 bits: it is ${JSON.stringify(given)}`);
  return fromInt64(kind, BigInt.asIntN(64, value));
}

function isWhole(given: unknown): given is string | number {
  return typeof given === "number" ? Number.isInteger(given) : typeof given === "string" && /^-?\d{1,20}$/.test(given);
}

/** With the letters of URLs, too, and with or without padding. */
function readBytes(given: string, name: string): Uint8Array {
  const text = given.replaceAll("-", "+").replaceAll("_", "/").replace(/=+$/, "");
  const padded = text.padEnd(Math.ceil(text.length / 4) * 4, "=");
  if (!isBase64(padded)) throw invalid(`${name} must be base64: it is ${JSON.stringify(given.slice(0, 100))}`);
  return Buffer.from(padded, "base64");
}

/** A message, which may be encoded, as JSON: zero values are left out, and numbers of 64 bits are texts. */
export function toJson(type: AnyMessage, value: unknown): Readonly<Record<string, unknown>> {
  const message = value instanceof Uint8Array ? decode(type, value) : value;
  const given = isObject(message) ? message : {};
  const json: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(type.fields)) {
    const one = given[name];
    if (one === undefined) continue;
    if (field.isList && isList(one)) {
      const items = Array.from(one, (item) => writeValue(field, item));
      if (items.length > 0) json[name] = items;
    } else if (typeof one === "object" ? !isEmpty(one) : Boolean(one)) json[name] = writeValue(field, one);
  }
  return json;
}

export function isList(value: unknown): value is Iterable<unknown> {
  return Array.isArray(value) || value instanceof EncodedList;
}

function isEmpty(value: object | null): boolean {
  return value instanceof Uint8Array && value.length === 0;
}

function writeValue({ kind }: AnyField, value: unknown): unknown {
  if (typeof kind === "object") {
    if ("names" in kind) return kind.names[Number(value)] ?? Number(value);
    return toJson(kind.message(), value);
  }
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64");
  return isInteger(kind) ? String(value) : value;
}

function camelCase(name: string): string {
  return name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
}

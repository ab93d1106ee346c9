import {
  ApiError,
  badRequest,
  checkFields,
  rejectUnknownFields,
  type ApiRequest,
  type ObjectSchema,
} from "../../../app/index.ts";
import { isBase64, isObject, utf8, type LogIndex } from "../../../base/index.ts";
import { isJson, parseJson, readBytes } from "../../http/index.ts";
import { KEY_BODY } from "./request-schemas.ts";

/** Escapes and base64 can make a value's JSON longer than the value by this factor. */
export const JSON_GROWTH = 6;
export interface WrittenValue {
  readonly value: Uint8Array;
  readonly flags: bigint;
  readonly cas: LogIndex | undefined;
}

/** Reads a JSON object, and checks it against its declaration. @throws ApiError that names the field */
export async function readFields<Value>(
  request: ApiRequest,
  schema: ObjectSchema<Value>,
  sizeMax: number,
): Promise<Value> {
  return fieldsOf(await readBytes(request, sizeMax), schema);
}

/** @throws ApiError that names the field */
export function fieldsOf<Value>(bytes: Uint8Array, schema: ObjectSchema<Value>): Value {
  const body = parseJson(bytes);
  checkFields(body, schema);
  return body;
}

/** What HTTP libraries send in place of no body, with room for white space. */
const NO_CONTENT = { pattern: /^\s*(?:\{\s*\}|null)?\s*$/, bytesMax: 1024 };

/** Whether the headers announce a body. They cost less to read than the body does. */
export function announcesBody({ headers }: ApiRequest): boolean {
  return Number(headers.get("content-length")) > 0 || headers.has("transfer-encoding");
}

/** Rejects a body with content where none is read: its fields, such as `id` or `cas`, would be ignored. @throws ApiError */
export async function rejectBody(request: ApiRequest, why: string): Promise<void> {
  const bytes = await readBytes(request, NO_CONTENT.bytesMax, () => badRequest("body", why));
  if (!hasNoContent(bytes)) throw badRequest("body", why);
}

export function hasNoContent(bytes: Uint8Array): boolean {
  return bytes.length <= NO_CONTENT.bytesMax && NO_CONTENT.pattern.test(new TextDecoder().decode(bytes));
}

const AS_DOCUMENT = ". To store the JSON document itself, send it with another Content-Type, such as text/plain";

/** Reads the value for a key: an object with fields if the body is JSON, else the raw bytes. */
export async function readValue(request: ApiRequest, valueBytesMax: number): Promise<WrittenValue | Uint8Array> {
  if (!isJson(request)) {
    return checkSize(await readBytes(request, valueBytesMax), valueBytesMax);
  }
  const body = parseJson(await readBytes(request, valueBytesMax * JSON_GROWTH + 4096));
  if (!isObject(body)) throw badRequest("body", `must be an object such as {"value": "text"}${AS_DOCUMENT}`);
  rejectUnknownFields(body, KEY_BODY, { advice: AS_DOCUMENT });
  return {
    value: checkSize(valueOf(body), valueBytesMax),
    flags: parseFlags(body["flags"]),
    cas: parseCas(body["cas"]),
  };
}

const BRACE = 0x7b;

/** For a client that most likely meant JSON: curl sends a body as a form unless it is told its type. */
export function contentTypeHint({ headers }: ApiRequest, value: Uint8Array): string | undefined {
  if (value[0] !== BRACE || headers.get("content-type") !== "application/x-www-form-urlencoded") return undefined;
  return "The whole body was stored. To send its fields, add Content-Type: application/json";
}

export function valueOf(body: Readonly<Record<string, unknown>>): Uint8Array {
  const { value, value_base64: base64 } = body;
  if ((value === undefined) === (base64 === undefined))
    throw badRequest("value", "or value_base64 must be given, but not both");
  if (value !== undefined) {
    if (typeof value !== "string")
      throw badRequest("value", "must be a string: send binary data as value_base64, and serialize other JSON values");
    if (!value.isWellFormed()) throw badRequest("value", "contains an unpaired surrogate, which is not valid Unicode");
    return utf8(value);
  }
  if (typeof base64 !== "string" || !isBase64(base64)) {
    throw badRequest("value_base64", "must be base64 with padding");
  }
  return new Uint8Array(Buffer.from(base64, "base64"));
}

export function checkSize(value: Uint8Array, sizeMax: number): Uint8Array {
  if (value.length > sizeMax)
    throw new ApiError("too_large", `The value has ${value.length} bytes, where at most ${sizeMax} are allowed`);
  return value;
}

function parseCas(value: unknown): LogIndex | undefined {
  if (value === undefined || value === null) return undefined;
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw badRequest("cas", `must be an integer from 0: it is ${JSON.stringify(value)}`);
}

const MAX = 2n ** 64n - 1n;

/** 0 to 2^64-1, as text or number. @throws ApiError */
export function parseFlags(value: unknown): bigint {
  if (value === undefined || value === null) return 0n;
  const isExact = typeof value === "string" || (typeof value === "number" && Number.isSafeInteger(value));
  const text = isExact ? String(value) : "";
  const flags = /^\d{1,20}$/.test(text) ? BigInt(text) : MAX + 1n;
  if (flags > MAX)
    throw badRequest("flags", `must be an integer from 0 to 18446744073709551615: it is ${JSON.stringify(value)}`);
  return flags;
}

import type { ApiRequest } from "../../app/index.ts";
import { countNested, fromUtf8, messageOf, parseExact, repetitionIn } from "../../base/index.ts";
import { ACL_LIMITS } from "../../fsm/index.ts";
import { readBytes as readBody } from "../http/index.ts";
import { badRequest, ConsulError } from "./consul-error.ts";
import { Fields } from "./fields.ts";

/** The limit for the agent, catalog and session routes. */
const JSON_BYTES_MAX = 512 * 1024;
/**
 * Several times the number of objects in the largest transaction. The limit exists because parsing an object takes far
 * longer than sending it.
 */
const NESTED_MAX = 8192;

/** The raw body, of which at most `bytesMax` is buffered. @throws ConsulError 413 */
export async function readBytes(request: ApiRequest, bytesMax: number): Promise<Uint8Array> {
  return readBody(request, bytesMax, (size) => tooLarge(size, bytesMax));
}

/**
 * Reads a JSON object from the body, whatever the content type is. `isOptional`: an empty body or `null` counts as an
 * object without fields. @throws ConsulError
 */
export async function readFields(request: ApiRequest, isOptional = false): Promise<Fields> {
  return fieldsOf(await readBytes(request, JSON_BYTES_MAX), isOptional);
}

/** Like `readFields`, for ACL objects, which must not have duplicate field names. @throws ConsulError */
export async function readAclFields(
  request: ApiRequest,
  isOptional = false,
  bytesMax = JSON_BYTES_MAX,
): Promise<Fields> {
  const bytes = await readBytes(request, bytesMax);
  const fields = fieldsOf(bytes, isOptional);
  const text = fromUtf8(bytes);
  const problem = text.trim() === "null" ? undefined : repetitionIn(text);
  if (problem !== undefined) throw badRequest(`Request decode failed: ${problem}`);
  return fields;
}

/** The description of an ACL object. @throws ConsulError */
export function descriptionIn(fields: Fields): string {
  const description = fields.text("Description");
  if (Buffer.byteLength(description) <= ACL_LIMITS.descriptionBytesMax) return description;
  throw badRequest(`Description must have at most ${ACL_LIMITS.descriptionBytesMax} bytes`);
}

/** Like `readFields`, for a body that was already read. @throws ConsulError */
export function fieldsOf(bytes: Uint8Array, isOptional = false): Fields {
  const value = parseBody(bytes, "Request decode failed");
  if (value === undefined && !isOptional) throw badRequest("Request decode failed: EOF");
  // Go clients send a missing object as `null`.
  const fields = Fields.of(isOptional ? (value ?? {}) : value);
  if (fields === undefined) throw badRequest("Request decode failed: the body must be a JSON object");
  return fields;
}

/** Parses JSON. Undefined: the body is empty. @throws ConsulError whose message begins with `failure` */
export function parseBody(bytes: Uint8Array, failure: string): unknown {
  const text = textOf(bytes, failure).trim();
  if (text === "") return undefined;
  if (countNested(text) > NESTED_MAX) throw badRequest(`${failure}: too many lists and objects`);
  try {
    return parseExact(text);
  } catch (cause) {
    throw badRequest(`${failure}: ${messageOf(cause)}`);
  }
}

/** Invalid bytes must not become replacement characters: a rule would then protect a different name than intended. */
function textOf(bytes: Uint8Array, failure: string): string {
  try {
    return fromUtf8(bytes);
  } catch {
    throw badRequest(`${failure}: the body is not UTF-8`);
  }
}

/** Clients look for `too large` or `is too large`, and then send their data in parts. */
function tooLarge(size: number, bytesMax: number): ConsulError {
  return new ConsulError(413, `Request body is too large (${size} bytes), max size: ${bytesMax} bytes.`);
}

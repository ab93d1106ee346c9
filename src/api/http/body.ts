import { ApiError, type ApiRequest, type Failure } from "../../app/index.ts";
import {
  countCommas,
  countNested,
  encodingProblem,
  fromUtf8,
  messageOf,
  parseExact,
  readStream,
} from "../../base/index.ts";

/** Several times the nesting of the largest transaction or policy. */
const NESTED_MAX = 4096;
/** Of all lists and objects together. */
const ELEMENTS_MAX = 65_536;

function tooLarge(sizeMax: number): ApiError {
  return new ApiError("too_large", `The body has more than the ${sizeMax} bytes that are allowed`);
}

/** A body can be read only once, and the leader may need it again. */
const read = new WeakMap<ApiRequest, Promise<Uint8Array>>();

/** The body of a request, also after `readBytes`; undefined: it was read as a stream. @throws ApiError too_large */
export async function bodyOf(request: ApiRequest, sizeMax = Infinity): Promise<Uint8Array | undefined> {
  return request.bodyUsed && !read.has(request) ? undefined : readBytes(request, sizeMax);
}

/** Whether a route waits for the rest of a body that it reads at once. */
export function isBodyAwaited(request: ApiRequest): boolean {
  const bytes = read.get(request);
  return bytes !== undefined && Bun.peek.status(bytes) === "pending";
}

/** For a body whose declared length has been checked. The server itself holds it to that length. */
export function readDeclared(request: ApiRequest): Promise<Uint8Array> {
  const bytes = read.get(request) ?? request.bytes();
  read.set(request, bytes);
  return bytes;
}

/**
 * Never holds more than `sizeMax` in memory. Not asynchronous itself: another promise around that of the bytes would
 * take three turns of the queue. `refuse` makes the failure of a larger body. @throws Failure (or rejects with one)
 */
export function readBytes(
  request: ApiRequest,
  sizeMax: number,
  refuse: (size: number) => Failure = () => tooLarge(sizeMax),
): Promise<Uint8Array> {
  const { headers } = request;
  const declared = headers.get("content-length");
  const isDeclared = declared !== null && !headers.has("transfer-encoding");
  if (isDeclared && Number(declared) > sizeMax) throw refuse(Number(declared));
  if (isDeclared) return readDeclared(request);
  return readUndeclared(request, sizeMax, refuse);
}

function readUndeclared(request: ApiRequest, sizeMax: number, refuse: (size: number) => Failure): Promise<Uint8Array> {
  const withinLimit = (known: Uint8Array): Uint8Array => {
    if (known.length > sizeMax) throw refuse(known.length);
    return known;
  };
  const bytes = read.get(request)?.then(withinLimit) ?? readStream(request, sizeMax, refuse);
  read.set(request, bytes);
  return bytes;
}

/** @throws ApiError unsupported_media_type */
export function rejectContentEncoding({ headers }: ApiRequest): void {
  const problem = encodingProblem(headers);
  if (problem !== undefined)
    throw new ApiError("unsupported_media_type", problem, { headers: { "Accept-Encoding": "identity" } });
}

export function isJson(request: ApiRequest): boolean {
  const type = request.headers.get("content-type");
  return type !== null && /^application\/([\w.+-]*\+)?json\b/i.test(type);
}

/** @throws ApiError invalid_json, too_large */
export function parseJson(bytes: Uint8Array): unknown {
  try {
    // Some editors put a byte order mark before JSON.
    const text = fromUtf8(bytes).replace(/^\ufeff/, "");
    if (countNested(text) > NESTED_MAX)
      throw new ApiError("too_large", `The body has more than the ${NESTED_MAX} lists and objects that are allowed`);
    if (text.length > 2 * ELEMENTS_MAX && countCommas(text) > ELEMENTS_MAX)
      throw new ApiError("too_large", `The body has more than the ${ELEMENTS_MAX} elements that are allowed`);
    return parseExact(text);
  } catch (cause) {
    if (cause instanceof ApiError) throw cause;
    throw new ApiError("invalid_json", `The body is not JSON: ${messageOf(cause)}`);
  }
}

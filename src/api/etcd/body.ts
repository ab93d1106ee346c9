import type { ApiRequest } from "../../app/index.ts";
import { EMPTY_BYTES } from "../../base/index.ts";
import { CODE, EtcdError, invalid, type Code } from "./errors.ts";
import { fromJson, toJson } from "./json.ts";
import { parseJsonBody } from "./json-body.ts";
import type { AnyMessage, GivenOf, Message, ValueOf } from "./message.ts";
import { decode, encodeFramed, MalformedMessage } from "./protobuf.ts";
import { REQUEST_LIMITS } from "./request-limits.ts";

/** etcd's own limits: for a request, and for what the transport takes. */
const REQUEST_BYTES_MAX = 1.5 * 1024 * 1024;
export const MESSAGE_BYTES_MAX = REQUEST_BYTES_MAX + 512 * 1024;
/** Of a call that needs no permission, and of a stream. None of these carries a value. */
export const SMALL_MESSAGE_BYTES_MAX = 60 * 1024;
/** Base64 and JSON make a message larger. */
export const BODY_BYTES_MAX = MESSAGE_BYTES_MAX * 2;
/** The prefix of a gRPC message: whether it is compressed, and its length. */
export const HEAD_BYTES = 5;

/** gRPC's calls come as HTTP requests with this content type. Everything else is JSON. */
export const GRPC = "application/grpc";

export function isGrpc({ headers }: ApiRequest): boolean {
  return isGrpcType(headers.get("content-type") ?? "");
}

/** Not gRPC-Web, and no other encoding than protobuf. */
export function isGrpcType(type: string): boolean {
  return type === GRPC || /^application\/grpc(?:\+proto)?(?:;|$)/.test(type);
}

/** Reads the one message of a request. @throws Failure */
export function readMessage<M extends AnyMessage>(request: ApiRequest, type: M, body: Uint8Array): ValueOf<M> {
  if (!isGrpc(request)) return fromJson(type, parseJsonBody(body));
  const [message] = takeMessages(body).messages;
  if (message === undefined) throw new EtcdError(CODE.internal, "the request has no message");
  return decodeRequest(type, message);
}

/** @throws EtcdError */
export function decodeRequest<M extends AnyMessage>(type: M, message: Uint8Array): ValueOf<M> {
  if (message.length > REQUEST_BYTES_MAX) throw invalid("request is too large");
  try {
    return decode(type, message, REQUEST_LIMITS);
  } catch (cause) {
    if (cause instanceof MalformedMessage)
      throw new EtcdError(CODE.internal, `the request is malformed: ${cause.message}`);
    throw cause;
  }
}

/** The whole messages at the beginning, and the bytes behind them. @throws EtcdError for a message that is too large */
export function takeMessages(
  bytes: Uint8Array,
  sizeMax = MESSAGE_BYTES_MAX,
): {
  readonly messages: readonly Uint8Array[];
  readonly rest: Uint8Array;
} {
  const messages: Uint8Array[] = [];
  let at = 0;
  while (bytes.length - at >= HEAD_BYTES) {
    const size = messageSizeAt(bytes, at);
    if (bytes[at] !== 0) throw new EtcdError(CODE.unimplemented, "compressed messages are accepted on etcd.port only");
    if (size > sizeMax) throw tooLarge(size, sizeMax);
    if (bytes.length - at - HEAD_BYTES < size) break;
    messages.push(bytes.subarray(at + HEAD_BYTES, at + HEAD_BYTES + size));
    at += HEAD_BYTES + size;
  }
  return { messages, rest: at === bytes.length ? EMPTY_BYTES : bytes.subarray(at) };
}

/** The length in the prefix at this offset. */
export function messageSizeAt(bytes: Uint8Array, at: number): number {
  let size = 0;
  for (let offset = 1; offset < HEAD_BYTES; offset += 1) size = size * 256 + (bytes[at + offset] ?? 0);
  return size;
}

export function tooLarge(size: number, sizeMax: number): EtcdError {
  const text = `grpc: received message larger than max (${size} vs. ${sizeMax})`;
  return new EtcdError(CODE.resourceExhausted, text);
}

/** The bytes of a message as the client of this request reads it. */
export function writeMessage<Value, Given>(
  request: ApiRequest,
  type: Message<Value, Given>,
  value: GivenOf<Message<Value, Given>>,
): Uint8Array<ArrayBuffer> {
  if (!isGrpc(request)) return new TextEncoder().encode(JSON.stringify(toJson(type, value)));
  return encodeFramed(type, [value]);
}

/** A message with its head, as gRPC sends it. */
export function frame(message: Uint8Array): Uint8Array<ArrayBuffer> {
  const framed = new Uint8Array(HEAD_BYTES + message.length);
  framed.set(headOf(message.length));
  framed.set(message, HEAD_BYTES);
  return framed;
}

export function headOf(size: number): Uint8Array {
  return Uint8Array.of(0, size >>> 24, size >>> 16, size >>> 8, size);
}

/** An answer without a message. */
export function refuseWith(request: ApiRequest, error: EtcdError, own: Readonly<Record<string, string>>): Response {
  const { code, message, status } = error;
  // gRPC's clients get the code alone: the status is for log and metrics.
  if (isGrpc(request)) return new Response(null, { status, headers: { ...own, ...statusHeaders(code, message) } });
  // Older clients read `error`.
  return Response.json({ error: message, code, message }, { status, headers: own });
}

/** The outcome of a call, which gRPC sends behind the answer. */
export function statusHeaders(code: Code, message: string): Readonly<Record<string, string>> {
  const text = encodeURI(message.toWellFormed());
  return { "content-type": GRPC, "grpc-status": String(code), ...(text === "" ? {} : { "grpc-message": text }) };
}

import {
  connect,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import { assert, isObject } from "../../base/index.ts";
import { frame, takeMessages } from "./body.ts";
import { fromJson, toJson } from "./json.ts";
import { bytes, flag, inner, message, text } from "./message.ts";
import { METHODS } from "./methods.ts";
import { decode, encode } from "./protobuf.ts";

/** A compression flag and the length. */
const PREFIX_BYTES = 5;
const SILENCE_MS_MAX = 60_000;

const SnapshotPart = message({ blob: bytes(3) });
const UserOptions = message({ no_password: flag(1) });
const StoredUser = message({ name: text(1), password: bytes(2), options: inner(4, () => UserOptions) });

export interface GrpcClient {
  /** `path`: that of the JSON gateway. A failed call gives `{ message }`. Rejects if the connection fails. */
  call(
    path: string,
    json: object,
    token: string | undefined,
  ): Promise<{ readonly ok: boolean; readonly body: unknown }>;
  /** The bytes of etcd's database, and then their SHA-256. Rejects if the call fails. */
  snapshot(token: string | undefined): AsyncGenerator<Uint8Array>;
  close(): void;
}

/** Reads a value of the bucket `authUsers` in etcd's database. The hash is empty if the user has no password. */
export function storedUserOf(value: Uint8Array): { readonly name: string; readonly hash: Uint8Array } {
  const { name, password, options } = decode(StoredUser, value);
  return { name, hash: options?.no_password === true ? new Uint8Array() : password };
}

/** Calls an etcd by gRPC with the requests and responses of its JSON gateway, for servers whose gateway is unusable. */
export function grpcClient(url: string, tls: SecureClientSessionOptions): GrpcClient {
  const session = connect(url, { ...tls, maxSessionMemory: 1024 });
  // Each open call gets the error too.
  session.on("error", () => undefined);
  return {
    close: () => session.destroy(),
    call: async (path, json, token) => {
      const method = METHODS.find(({ paths }) => paths.includes(path));
      assert(method !== undefined, "Only a known call can be sent");
      const request = encode(method.request, withoutEmptyBytes(fromJson(method.request, json)));
      const { stream, failure } = start(session, method.name, request, token);
      const response = Buffer.concat(await Array.fromAsync<Uint8Array>(stream));
      if (failure() !== undefined) return { ok: false, body: { message: failure() } };
      const type = method.response;
      return { ok: true, body: toJson(type, decode(type, response.subarray(PREFIX_BYTES))) };
    },
    async *snapshot(token) {
      const { stream, failure } = start(session, "Maintenance/Snapshot", new Uint8Array(), token);
      stream.setTimeout(SILENCE_MS_MAX, () => stream.destroy(new Error("etcd has stopped sending")));
      const parts: AsyncIterable<Uint8Array> = stream;
      let kept: Uint8Array = new Uint8Array();
      for await (const part of parts) {
        const { messages, rest } = takeMessages(Buffer.concat([kept, part]));
        for (const one of messages) yield decode(SnapshotPart, one).blob;
        kept = rest;
      }
      if (failure() !== undefined) throw new Error(failure());
    },
  };
}

/** Sends the only request of a call. After the end of the stream, `failure` gives the message of a call that failed. */
function start(
  session: ClientHttp2Session,
  method: string,
  request: Uint8Array,
  token: string | undefined,
): { readonly stream: ClientHttp2Stream; readonly failure: () => string | undefined } {
  const stream = session.request({
    ":method": "POST",
    ":path": `/etcdserverpb.${method}`,
    "content-type": "application/grpc",
    te: "trailers",
    ...(token === undefined ? {} : { token }),
  });
  const status: IncomingHttpHeaders = {};
  for (const event of ["response", "trailers"]) stream.on(event, (headers: object) => Object.assign(status, headers));
  stream.end(frame(request));
  const failure = (): string | undefined =>
    status["grpc-status"] === "0" ? undefined : decodeURIComponent(String(status["grpc-message"] ?? "no gRPC status"));
  return { stream, failure };
}

/** etcd tells empty bytes from absent ones: an empty `range_end` selects all keys from `key` on. */
function withoutEmptyBytes(request: unknown): Readonly<Record<string, unknown>> {
  const fields = Object.entries(isObject(request) ? request : {});
  return Object.fromEntries(fields.filter(([, value]) => !(value instanceof Uint8Array) || value.length > 0));
}

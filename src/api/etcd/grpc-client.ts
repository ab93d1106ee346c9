import { connect, type IncomingHttpHeaders, type SecureClientSessionOptions } from "node:http2";
import { assert, isObject } from "../../base/index.ts";
import { fromJson, toJson } from "./json.ts";
import { METHODS } from "./methods.ts";
import { decode, encode } from "./protobuf.ts";

/** A compression flag and the length. */
const PREFIX_BYTES = 5;

export interface GrpcClient {
  /** `path`: that of the JSON gateway. A failed call gives `{ message }`. Rejects if the connection fails. */
  call(
    path: string,
    json: object,
    token: string | undefined,
  ): Promise<{ readonly ok: boolean; readonly body: unknown }>;
  close(): void;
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
      const stream = session.request({
        ":method": "POST",
        ":path": `/etcdserverpb.${method.name}`,
        "content-type": "application/grpc",
        te: "trailers",
        ...(token === undefined ? {} : { token }),
      });
      const status: IncomingHttpHeaders = {};
      for (const event of ["response", "trailers"])
        stream.on(event, (headers: object) => Object.assign(status, headers));
      const request = Buffer.concat([
        Buffer.alloc(PREFIX_BYTES),
        encode(method.request, withoutEmptyBytes(fromJson(method.request, json))),
      ]);
      request.writeUInt32BE(request.length - PREFIX_BYTES, 1);
      stream.end(request);
      const response = Buffer.concat(await Array.fromAsync<Uint8Array>(stream));
      if (status["grpc-status"] !== "0")
        return { ok: false, body: { message: decodeURIComponent(String(status["grpc-message"] ?? "no gRPC status")) } };
      const type = method.response;
      return { ok: true, body: toJson(type, decode(type, response.subarray(PREFIX_BYTES))) };
    },
  };
}

/** etcd tells empty bytes from absent ones: an empty `range_end` selects all keys from `key` on. */
function withoutEmptyBytes(request: unknown): Readonly<Record<string, unknown>> {
  const fields = Object.entries(isObject(request) ? request : {});
  return Object.fromEntries(fields.filter(([, value]) => !(value instanceof Uint8Array) || value.length > 0));
}

// A client of etcd's API over gRPC, on the messages of the server.
import http2 from "node:http2";
import { frame, takeMessages } from "../../src/api/etcd/body.ts";
import { decode, encode } from "../../src/api/etcd/protobuf.ts";
import { utf8 } from "../../src/base/index.ts";

/** Of a message: a flag and its length. */
const HEAD_BYTES = 5;

export const key = (name: string) => ({ key: utf8(name) });
/** All keys that begin so. */
export const under = (prefix: string) => ({
  key: utf8(prefix),
  range_end: utf8(prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)),
});

export function connect(url: string, token = "", tls = {}) {
  const session = http2.connect(url, tls);
  const open = (name: string, metadata = {}) =>
    session.request({
      ":method": "POST",
      ":path": `/etcdserverpb.${name}`,
      "content-type": "application/grpc",
      te: "trailers",
      ...(token === "" ? {} : { token }),
      ...metadata,
    });
  return {
    close: () => session.destroy(),
    /** The answer, or `{ code, message }`. */
    ask: async (name: string, [request, response], value, metadata = {}) => {
      const stream = open(name, metadata);
      let outcome;
      const note = (headers) => {
        if (headers["grpc-status"] !== undefined)
          outcome = { code: Number(headers["grpc-status"]), message: decodeURI(headers["grpc-message"] ?? "") };
      };
      stream.on("response", note).on("trailers", note);
      stream.end(frame(encode(request, value)));
      const parts = [];
      for await (const part of stream) parts.push(part);
      if (outcome?.code !== 0) return outcome;
      return decode(response, takeMessages(Buffer.concat(parts), Infinity).messages[0]);
    },
    /** A call with many requests and answers. `ended` gets its outcome. */
    stream: (name: string, [request, response], onAnswer: (answer) => void) => {
      const stream = open(name);
      const ended = Promise.withResolvers();
      let [parts, size, wanted] = [[], 0, HEAD_BYTES];
      stream.on("data", (part) => {
        parts.push(part);
        size += part.length;
        // A large message comes in many parts.
        if (size < wanted) return;
        const { messages, rest } = takeMessages(Buffer.concat(parts), Infinity);
        [parts, size] = [[Buffer.from(rest)], rest.length];
        wanted = HEAD_BYTES + (size < HEAD_BYTES ? 0 : parts[0].readUInt32BE(1));
        for (const message of messages) onAnswer(decode(response, message));
      });
      const end = (headers) => headers["grpc-status"] !== undefined && ended.resolve(headers);
      stream.on("response", end).on("trailers", end);
      return {
        send: (value) => stream.write(frame(encode(request, value))),
        end: () => stream.end(),
        /** Reads nothing until `resume`. */
        pause: () => stream.pause(),
        resume: () => stream.resume(),
        close: () => stream.close(),
        ended: ended.promise,
      };
    },
  };
}

// Reads the length-prefixed messages of a gRPC request. The application gets them whole and uncompressed.
import { gunzipSync } from "node:zlib";
import type { Http2Stream } from "../../http2/index.ts";
import { frame, HEAD_BYTES, MESSAGE_BYTES_MAX, messageSizeAt, tooLarge } from "./body.ts";
import { CODE, EtcdError } from "./errors.ts";

/** The only message of a request, with its prefix. @throws EtcdError */
export async function readOnlyMessage(stream: Http2Stream): Promise<Uint8Array<ArrayBuffer>> {
  const { body } = stream;
  await body.untilUnread(HEAD_BYTES);
  const size = framedSize(body.unread, 0);
  // One byte more, to see the end of the request.
  if (!body.isEnded) await body.untilUnread(size + 1);
  if (body.unread.length !== size) throw new EtcdError(CODE.internal, "the request must have exactly one message");
  return uncompressed(stream, body.consume(size));
}

/** The messages of a request as they arrive. Those that arrive together are one chunk. */
export function streamMessages(stream: Http2Stream, onError: (cause: unknown) => void): ReadableStream<Uint8Array> {
  const pull = async (out: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    const messages = await readMessages(stream);
    if (messages === undefined) out.close();
    else out.enqueue(messages);
  };
  return new ReadableStream({ pull: async (out) => pull(out).catch(onError) }, { highWaterMark: 0 });
}

/** Undefined: the request has ended. @throws EtcdError */
async function readMessages(stream: Http2Stream): Promise<Uint8Array | undefined> {
  const { body } = stream;
  await body.untilUnread(HEAD_BYTES);
  if (body.unread.length === 0) return undefined;
  let end = framedSize(body.unread, 0);
  await body.untilUnread(end);
  const { unread } = body;
  if (unread.length < end) throw new EtcdError(CODE.internal, "the request ends within a message");
  // A compressed message is a chunk of its own, which bounds the memory.
  while (unread[0] === 0 && unread[end] === 0 && end + HEAD_BYTES <= unread.length) {
    const next = end + HEAD_BYTES + messageSizeAt(unread, end);
    if (next > unread.length) break;
    end = next;
  }
  return uncompressed(stream, body.consume(end));
}

/** Of the message at this offset, including its prefix. @throws EtcdError */
function framedSize(bytes: Uint8Array, at: number): number {
  const size = messageSizeAt(bytes, at);
  if (size > MESSAGE_BYTES_MAX) throw tooLarge(size);
  return HEAD_BYTES + size;
}

function uncompressed(stream: Http2Stream, framed: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
  if (framed[0] === 0) return framed;
  const encoding = stream.header("grpc-encoding");
  if (encoding !== "gzip")
    throw new EtcdError(
      CODE.unimplemented,
      `grpc: the encoding "${encoding ?? ""}" is not supported: use gzip or none`,
    );
  try {
    return frame(gunzipSync(framed.subarray(HEAD_BYTES), { maxOutputLength: MESSAGE_BYTES_MAX }));
  } catch (cause) {
    throw cause instanceof RangeError
      ? new EtcdError(CODE.resourceExhausted, `grpc: the decompressed message exceeds ${MESSAGE_BYTES_MAX} bytes`)
      : new EtcdError(CODE.internal, "grpc: the message is not valid gzip");
  }
}

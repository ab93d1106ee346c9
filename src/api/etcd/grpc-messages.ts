// Reads the length-prefixed messages of a gRPC request. The application gets them whole and uncompressed.
import { gunzipSync } from "node:zlib";
import type { Http2Stream } from "../../http2/index.ts";
import { frame, HEAD_BYTES, messageSizeAt, tooLarge } from "./body.ts";
import { CODE, EtcdError, overLimit } from "./errors.ts";
import type { Client } from "./client.ts";

/** The best ratio of deflate. */
const EXPANSION_MAX = 1032;

type Bytes = Uint8Array<ArrayBuffer>;

export class MessageReader {
  readonly #stream: Http2Stream;
  readonly #client: Client;
  readonly #bytesMax: number;

  constructor(stream: Http2Stream, client: Client, bytesMax: number) {
    this.#stream = stream;
    this.#client = client;
    this.#bytesMax = bytesMax;
  }

  /** The only message of a request, with its prefix. @throws EtcdError */
  async only(): Promise<Bytes> {
    const { body } = this.#stream;
    if (!body.isEnded) await body.untilUnread(HEAD_BYTES);
    const size = this.#framedSize(body.unread);
    // One byte more, to see the end of the request.
    if (!body.isEnded) await body.untilUnread(size + 1);
    if (body.unread.length !== size) throw incomplete("the request must have exactly one message");
    return this.#uncompressed(body.consume(size));
  }

  /** The messages of a request as they arrive. Those that arrive together are one chunk. */
  all(onError: (cause: unknown) => void): ReadableStream<Uint8Array> {
    const pull = async (out: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      const messages = await this.#next();
      if (messages === undefined) out.close();
      else out.enqueue(messages);
    };
    return new ReadableStream({ pull: async (out) => pull(out).catch(onError) }, { highWaterMark: 0 });
  }

  /** Undefined: the request has ended. @throws EtcdError */
  async #next(): Promise<Uint8Array | undefined> {
    const { body } = this.#stream;
    this.#stream.keep(0);
    await body.untilUnread(HEAD_BYTES);
    if (body.unread.length === 0) return undefined;
    let end = this.#framedSize(body.unread);
    await body.untilUnread(end);
    const { unread } = body;
    if (unread.length < end) throw incomplete("the request ends within a message");
    // A compressed message is a chunk of its own, which bounds the memory.
    while (unread[0] === 0 && unread[end] === 0 && end + HEAD_BYTES <= unread.length) {
      const next = end + HEAD_BYTES + messageSizeAt(unread, end);
      if (next > unread.length) break;
      end = next;
    }
    return this.#uncompressed(body.consume(end));
  }

  /** Of the first message, including its prefix. @throws EtcdError */
  #framedSize(bytes: Uint8Array): number {
    const size = messageSizeAt(bytes, 0);
    if (size > this.#bytesMax) throw tooLarge(size, this.#bytesMax);
    return HEAD_BYTES + size;
  }

  #uncompressed(framed: Bytes): Bytes | Promise<Bytes> {
    const stream = this.#stream;
    stream.keep(framed.length);
    if (framed[0] === 0) return framed;
    const encoding = stream.header("grpc-encoding");
    if (encoding !== "gzip")
      throw new EtcdError(
        CODE.unimplemented,
        `grpc: the encoding "${encoding ?? ""}" is not supported: use gzip or none`,
      );
    const work = (): Bytes => {
      if (!stream.isOpen) throw incomplete("the request was cancelled");
      const message = frame(this.#gunzip(framed.subarray(HEAD_BYTES)));
      if (!stream.reserve(message.length)) throw overLimit(this.#client.budget.buffered_bytes.refusal);
      return message;
    };
    return this.#client.pacer.run(work, framed.length * EXPANSION_MAX);
  }

  #gunzip(bytes: Uint8Array): Uint8Array {
    try {
      return gunzipSync(bytes, { maxOutputLength: this.#bytesMax });
    } catch (cause) {
      throw cause instanceof RangeError
        ? new EtcdError(CODE.resourceExhausted, `grpc: the decompressed message exceeds ${this.#bytesMax} bytes`)
        : incomplete("grpc: the message is not valid gzip");
    }
  }
}

/** gRPC calls it internal. In the log and the metrics, it is the client's fault. */
function incomplete(text: string): EtcdError {
  return new EtcdError(CODE.internal, text, 400);
}

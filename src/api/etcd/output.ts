import { Failure, type ApiRequest } from "../../app/index.ts";
import { Ring } from "../../base/index.ts";
import { headOf, isGrpc } from "./body.ts";
import { CODE, EtcdError, toEtcdError } from "./errors.ts";
import { toJson } from "./json.ts";
import type { GivenOf, Message } from "./message.ts";
import type { OpenStreams } from "./open-streams.ts";
import { decode, encode, encodeFramed } from "./protobuf.ts";

/** What the transport gets at a time, and so all that it holds for a stalled client. */
const CHUNK_BYTES = 64 * 1024;
/** A client that has read nothing for so many seconds is stalled. */
const STALLED_TICKS = 3;
/** Clients retry with this code, and resume their watches. */
const TOO_SLOW = new EtcdError(CODE.unavailable, "the client reads its responses too slowly");

export interface OutputListener {
  /** Called every second. If it throws, the stream fails. */
  readonly onTick: () => void;
  /** Responses begin to wait. The returned function says why they may no longer be sent. */
  readonly onQueue?: () => () => Failure | undefined;
  /** So many bytes have left for the client. */
  readonly onSend?: (bytes: number) => void;
  /** Nothing more can be sent. */
  readonly onEnd: () => void;
}

/** The responses of one stream. A sender must wait for room: nothing else bounds the queue. */
export class Output<Value, Given> {
  readonly body: ReadableStream<Uint8Array>;
  readonly #request: ApiRequest;
  readonly #isGrpc: boolean;
  readonly #type: Message<Value, Given>;
  readonly #streams: OpenStreams;
  readonly #listener: OutputListener;
  readonly #unregister: () => void;
  /** Its parts may be shared with other streams. */
  readonly #queue = new Ring<Uint8Array>();
  /** Of the first part, which the transport has taken. */
  #takenBytes = 0;
  #queuedBytes = 0;
  /** Set while the transport waits for a chunk. */
  #reader: ReadableStreamDefaultController<Uint8Array> | undefined;
  /** Of the queued responses; undefined: they need none. */
  #recheck: (() => Failure | undefined) | undefined;
  #unreadTicks = 0;
  #room: PromiseWithResolvers<void> | undefined;
  /** How the body ends, once the queue is empty. */
  #ending: EtcdError | "close" | undefined;

  constructor(request: ApiRequest, type: Message<Value, Given>, streams: OpenStreams, listener: OutputListener) {
    this.#request = request;
    this.#isGrpc = isGrpc(request);
    this.#type = type;
    this.#streams = streams;
    this.#listener = listener;
    this.#unregister = streams.add(() => this.#tick());
    const pull = (reader: ReadableStreamDefaultController<Uint8Array>): void => {
      this.#reader = reader;
      this.#deliver();
    };
    const cancel = (): void => {
      this.#reader = undefined;
      this.abort();
    };
    this.body = new ReadableStream<Uint8Array>({ pull, cancel }, { highWaterMark: 0 });
  }

  get isEnded(): boolean {
    return this.#ending !== undefined;
  }

  send(response: GivenOf<Message<Value, Given>>): void {
    this.sendParts([encode(this.#type, response)]);
  }

  /** The same as `send` for each, but cheaper for many small responses. */
  sendAll(responses: readonly GivenOf<Message<Value, Given>>[]): void {
    if (!this.#isGrpc) for (const response of responses) this.send(response);
    else if (this.#mayQueue()) this.#push(encodeFramed(this.#type, responses));
  }

  /** Sends one response whose fields are already encoded. They are not copied until the client reads them. */
  sendParts(parts: readonly Uint8Array[]): void {
    if (!this.#mayQueue()) return;
    if (!this.#isGrpc) return this.#pushLine({ result: toJson(this.#type, decode(this.#type, Buffer.concat(parts))) });
    this.#push(headOf(parts.reduce((sum, { length }) => sum + length, 0)));
    for (const part of parts) this.#push(part);
  }

  /** No stream should queue a large response that it can read again or refuse. */
  get isOverBudget(): boolean {
    return this.#streams.isOverBudget;
  }

  /** Whether responses wait for the client. */
  get hasQueue(): boolean {
    return this.#queuedBytes > 0;
  }

  hasRoom(): boolean {
    return this.isEnded || this.#streams.hasRoom(this.#queuedBytes);
  }

  /** Resolves when there is room, or when the stream has ended. */
  async untilRoom(): Promise<void> {
    if (!this.hasRoom()) await (this.#room ??= Promise.withResolvers()).promise;
  }

  /** Ends the stream after the queued responses. */
  end(): void {
    this.#endWith("close");
  }

  /** gRPC reports the error in the trailers, and JSON in a last line. */
  fail(cause: unknown): void {
    if (this.isEnded) return;
    const failure = cause instanceof Failure ? cause : new EtcdError(CODE.internal, String(cause));
    const error = toEtcdError(failure, this.#request);
    if (this.#isGrpc) return this.#endWith(error);
    if (this.#queuedBytes === 0) this.#recheck = undefined;
    this.#pushLine({ error: { grpc_code: error.code, http_code: error.status, message: error.message } });
    this.end();
  }

  /** Ends the stream and discards the queue. */
  abort(ending: EtcdError | "close" = "close"): void {
    this.#unregister();
    this.#queue.clear();
    this.#takenBytes = 0;
    this.#count(-this.#queuedBytes);
    this.#endWith(ending);
    this.#ending = ending;
  }

  #endWith(ending: EtcdError | "close"): void {
    if (this.isEnded) return;
    this.#ending = ending;
    this.#listener.onEnd();
    this.#room?.resolve();
    this.#deliver();
  }

  #tick(): void {
    this.#unreadTicks = this.#queuedBytes === 0 ? 0 : this.#unreadTicks + 1;
    if (this.#unreadTicks > STALLED_TICKS && this.#streams.isOverBudget)
      return this.abort(this.#isGrpc ? TOO_SLOW : "close");
    try {
      if (!this.isEnded) this.#listener.onTick();
    } catch (cause) {
      this.fail(cause);
    }
  }

  /** False: the stream has ended. */
  #mayQueue(): boolean {
    if (this.isEnded) return false;
    if (this.#queuedBytes === 0) this.#recheck = this.#listener.onQueue?.();
    return true;
  }

  #pushLine(json: object): void {
    this.#push(Buffer.from(`${JSON.stringify(json)}\n`));
  }

  #push(part: Uint8Array): void {
    if (part.length === 0) return;
    // A change may concern a thousand watches: the responses of one turn leave together.
    if (this.#queuedBytes === 0) queueMicrotask(() => this.#deliver());
    this.#queue.push(part);
    this.#count(part.length);
  }

  #count(bytes: number): void {
    this.#queuedBytes += bytes;
    this.#streams.queuedBytes += bytes;
  }

  #deliver(): void {
    const failure = this.#reader !== undefined && this.#queuedBytes > 0 ? this.#recheck?.() : undefined;
    if (failure !== undefined) this.abort(this.#isGrpc ? toEtcdError(failure, this.#request) : "close");
    const reader = this.#reader;
    if (reader === undefined || (this.#queuedBytes === 0 && !this.isEnded)) return;
    this.#reader = undefined;
    if (this.#queuedBytes === 0) {
      this.#unregister();
      return this.#ending === "close" ? reader.close() : reader.error(this.#ending);
    }
    this.#unreadTicks = 0;
    reader.enqueue(this.#takeChunk());
    if (!this.hasRoom()) return;
    this.#room?.resolve();
    this.#room = undefined;
  }

  #takeChunk(): Uint8Array {
    const chunk = Buffer.allocUnsafe(Math.min(this.#queuedBytes, CHUNK_BYTES));
    for (let at = 0, part = this.#queue.at(0); at < chunk.length && part !== undefined; part = this.#queue.at(0)) {
      const size = Math.min(part.length - this.#takenBytes, chunk.length - at);
      chunk.set(size === part.length ? part : part.subarray(this.#takenBytes, this.#takenBytes + size), at);
      at += size;
      this.#takenBytes = (this.#takenBytes + size) % part.length;
      if (this.#takenBytes === 0) this.#queue.drop(1);
    }
    this.#count(-chunk.length);
    this.#listener.onSend?.(chunk.length);
    return chunk;
  }
}

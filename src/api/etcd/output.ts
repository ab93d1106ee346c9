import { Failure, type RequestContext } from "../../app/index.ts";
import { headOf, isGrpc } from "./body.ts";
import { CODE, EtcdError, toEtcdError } from "./errors.ts";
import { toJson } from "./json.ts";
import type { GivenOf, Message } from "./message.ts";
import { decode, encode } from "./protobuf.ts";

/** What the client has not read yet. Above that, what can wait is not sent. */
export const UNREAD_BYTES = 8 * 1024 * 1024;
/** A client that asks on and on, and does not read the answers, is cut off. */
const UNREAD_BYTES_MAX = 64 * 1024 * 1024;

/** The answers of one stream, until it ends. */
export class Output<Value, Given> {
  readonly #incoming: RequestContext;
  readonly #isGrpc: boolean;
  readonly #type: Message<Value, Given>;
  readonly #out: ReadableStreamDefaultController<Uint8Array>;
  readonly #stop: () => void;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #isOver = false;
  #onRoom: (() => void) | undefined;

  constructor(
    incoming: RequestContext,
    type: Message<Value, Given>,
    { out, stop }: { readonly out: ReadableStreamDefaultController<Uint8Array>; readonly stop: () => void },
  ) {
    this.#incoming = incoming;
    this.#isGrpc = isGrpc(incoming.request);
    this.#type = type;
    this.#out = out;
    this.#stop = stop;
  }

  readonly send = (answer: GivenOf<Message<Value, Given>>): void => {
    if (this.#isGrpc) this.sendParts(encode(this.#type, answer));
    else this.#push([this.#lineOf(answer)]);
  };

  /** Sends an answer whose parts are encoded already: a thousand of them may share one. */
  readonly sendParts = (...parts: readonly Uint8Array[]): void => {
    if (!this.#isGrpc) this.#push([this.#lineOf(decode(this.#type, Buffer.concat(parts)))]);
    else this.#push([headOf(parts.reduce((sum, { length }) => sum + length, 0)), ...parts]);
  };

  /** The client has read nearly all that was sent. */
  readonly hasRoom = (): boolean => !this.#isOpen || this.#room > 0;

  /** Resolves when it has, or when the stream has ended. One waits at a time. */
  readonly untilRoom = async (): Promise<void> => {
    while (!this.hasRoom())
      await new Promise<void>((resolve) => {
        this.#onRoom = resolve;
      });
  };

  /** The client has read something, and there is room. */
  onRoom(): void {
    this.#onRoom?.();
  }

  end(): void {
    if (this.#isOver) return;
    this.#flush();
    const isHeard = this.#isOpen;
    this.#close();
    if (isHeard) this.#out.close();
  }

  /** gRPC sends the reason behind the answers, JSON as the last line. */
  readonly fail = (cause: unknown): void => {
    if (!this.#isOpen) return this.end();
    this.#flush();
    const { request } = this.#incoming;
    const failure = cause instanceof Failure ? cause : new EtcdError(CODE.internal, String(cause));
    const error = toEtcdError(failure, !request.headers.has("authorization"));
    if (!this.#isGrpc) {
      const { code, message, status } = error;
      const told = { grpc_code: code, http_code: status, message };
      this.#out.enqueue(Buffer.from(`${JSON.stringify({ error: told })}\n`));
      return this.end();
    }
    this.#close();
    this.#out.error(error);
  };

  #lineOf(answer: unknown): Uint8Array {
    return Buffer.from(`${JSON.stringify({ result: toJson(this.#type, answer) })}\n`);
  }

  #push(parts: readonly Uint8Array[]): void {
    if (!this.#isOpen) return;
    if (this.#room <= UNREAD_BYTES - UNREAD_BYTES_MAX)
      return this.fail(new EtcdError(CODE.resourceExhausted, "the client reads its answers too slowly"));
    // A change may concern a thousand watches: the answers of one turn leave together.
    if (this.#waiting.length === 0) queueMicrotask(() => this.#flush());
    for (const part of parts) {
      this.#waiting.push(part);
      this.#waitingBytes += part.length;
    }
  }

  #close(): void {
    this.#isOver = true;
    this.#stop();
    this.onRoom();
  }

  #flush(): void {
    if (this.#isOpen && this.#waiting.length > 0) this.#out.enqueue(Buffer.concat(this.#waiting));
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  /** In bytes. Negative: more is waiting for the client than should. */
  get #room(): number {
    return (this.#out.desiredSize ?? 0) - this.#waitingBytes;
  }

  /** A stream whose reader went away takes nothing any more, and would throw. */
  get #isOpen(): boolean {
    return !this.#isOver && this.#out.desiredSize !== null;
  }
}

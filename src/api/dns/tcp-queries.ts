import type { Socket, SocketHandler } from "bun";
import type { Reply } from "./responder.ts";

/** An idle connection is closed after this time. */
const IDLE_SECONDS = 30;
/** Unread responses above this size close the connection. */
const UNSENT_BYTES_MAX = 1024 * 1024;

type Answer = (question: Uint8Array) => Reply;

/** The queries of one TCP connection: any number, each with a two-byte length prefix. */
export class TcpQueries {
  readonly #socket: Socket<TcpQueries | undefined>;
  readonly #answer: Answer;
  #received = Buffer.alloc(0);
  #unsent = Buffer.alloc(0);
  /** Queries that wait for a recursor. */
  #pending = 0;
  /** The client has closed its sending side, and still reads. */
  #hasEnded = false;

  private constructor(socket: Socket<TcpQueries | undefined>, answer: Answer) {
    this.#socket = socket;
    this.#answer = answer;
  }

  static handlers(answer: Answer): SocketHandler<TcpQueries | undefined> {
    return {
      open: (socket) => {
        socket.data = new TcpQueries(socket, answer);
        socket.timeout(IDLE_SECONDS);
      },
      data: (socket, bytes) => socket.data?.onBytes(bytes),
      end: (socket) => socket.data?.onEnd(),
      drain: (socket) => socket.data?.onDrain(),
      timeout: (socket) => void socket.end(),
      // The client has gone, so no answer is needed.
      error: () => undefined,
    };
  }

  onBytes(bytes: Uint8Array): void {
    this.#socket.timeout(IDLE_SECONDS);
    this.#received = Buffer.concat([this.#received, bytes]);
    while (this.#received.length >= 2) {
      const end = 2 + this.#received.readUInt16BE(0);
      if (this.#received.length < end) return;
      const answer = this.#answer(this.#received.subarray(2, end));
      this.#received = this.#received.subarray(end);
      if (answer instanceof Promise) void this.#sendLater(answer);
      else if (answer !== undefined) this.#send(answer);
    }
  }

  onDrain(): void {
    const rest = this.#unsent;
    this.#unsent = Buffer.alloc(0);
    this.#write(rest);
    this.#endIfDone();
  }

  onEnd(): void {
    this.#hasEnded = true;
    this.#endIfDone();
  }

  async #sendLater(answer: Promise<Uint8Array>): Promise<void> {
    this.#pending += 1;
    this.#send(await answer);
    this.#pending -= 1;
    this.#endIfDone();
  }

  #endIfDone(): void {
    if (this.#hasEnded && this.#pending === 0 && this.#unsent.length === 0) this.#socket.end();
  }

  #send(answer: Uint8Array): void {
    this.#write(Buffer.concat([Uint8Array.of(answer.length >> 8, answer.length & 255), answer]));
  }

  #write(bytes: Buffer): void {
    if (this.#unsent.length > 0) {
      this.#unsent = Buffer.concat([this.#unsent, bytes]);
      if (this.#unsent.length > UNSENT_BYTES_MAX) this.#socket.terminate();
      return;
    }
    const taken = this.#socket.write(bytes);
    if (taken >= 0 && taken < bytes.length) this.#unsent = Buffer.from(bytes.subarray(taken));
  }
}

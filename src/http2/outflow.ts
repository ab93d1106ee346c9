import { windowTooLarge } from "./frame-reader.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { DEFAULT_WINDOW_BYTES, FRAME_BYTES_MAX, UINT31_MAX } from "./frames.ts";

/** DATA frames wait in their streams while so much waits for the socket. */
const WRITE_BYTES = 256 * 1024;

/** A stream with queued bytes and an open window. */
export interface Sender {
  /** Writes one frame, and schedules itself again if it has more. */
  sendQueuedFrame(): void;
}

/** Flow control of a connection's responses. Streams that have to wait take turns, one frame each. */
export class Outflow {
  readonly writer: FrameWriter;
  readonly ready = new Set<Sender>();
  /** The client's SETTINGS_INITIAL_WINDOW_SIZE. */
  initialStreamWindow = DEFAULT_WINDOW_BYTES;
  /** Of all streams. */
  queuedBytes = 0;
  readonly #queuedBytesMax: number;
  #window = DEFAULT_WINDOW_BYTES;

  constructor(writer: FrameWriter, queuedBytesMax: number) {
    this.writer = writer;
    this.#queuedBytesMax = queuedBytesMax;
  }

  get isFull(): boolean {
    return this.queuedBytes >= this.#queuedBytesMax;
  }

  /** The size of the largest DATA frame that the connection permits now. */
  get frameBytesMax(): number {
    return this.writer.unsentBytes >= WRITE_BYTES ? 0 : Math.min(this.#window, FRAME_BYTES_MAX);
  }

  get canSendQueued(): boolean {
    return this.ready.size > 0 && this.frameBytesMax > 0;
  }

  /** @throws ConnectionError */
  widen(increment: number): void {
    this.#window += increment;
    if (this.#window > UINT31_MAX) throw windowTooLarge();
  }

  /** So many bytes are about to be sent, as far as the connection permits. */
  expect(bytes: number): void {
    // The last frame of a write may end beyond its limit.
    this.writer.expectData(Math.min(bytes, this.#window, WRITE_BYTES + FRAME_BYTES_MAX - this.writer.unsentBytes));
  }

  send(id: number, bytes: Uint8Array): void {
    this.#window -= bytes.length;
    this.writer.data(id, bytes, false);
  }

  sendQueued(): void {
    if (!this.canSendQueued) return;
    // The iteration also visits the senders that add themselves again.
    for (const sender of this.ready) {
      if (this.frameBytesMax === 0) return;
      this.ready.delete(sender);
      sender.sendQueuedFrame();
    }
  }
}

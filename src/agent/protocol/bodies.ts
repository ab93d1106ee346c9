import type { ReadableStreamDefaultReader } from "node:stream/web";

/** The size of the parts in which large bodies are sent. */
export const PART_BYTES = 64 * 1024;
/** The flow-control window: parts that were sent but not yet read. */
const PARTS_MAX = 16;
export const WINDOW_BYTES = PARTS_MAX * PART_BYTES;

/** A body that arrives in parts. */
export class IncomingBody {
  readonly stream: ReadableStream<Uint8Array>;
  readonly #parts: Uint8Array[] = [];
  #hasMore = true;
  #failure: Error | undefined;
  #wake: (() => void) | undefined;

  /** `onRead`: the reader consumed a part. `onCancel`: it cancelled the stream. */
  constructor({ onRead, onCancel }: { readonly onRead: () => void; readonly onCancel: () => void }) {
    const give = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      while (this.#parts.length === 0 && this.#hasMore && this.#failure === undefined)
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      const part = this.#parts.shift();
      if (part !== undefined) {
        controller.enqueue(part);
        onRead();
      } else if (this.#failure !== undefined) controller.error(this.#failure);
      else controller.close();
    };
    this.stream = new ReadableStream({ pull: give, cancel: onCancel }, { highWaterMark: 0 });
  }

  take(part: Uint8Array, hasMore: boolean): void {
    if (this.#failure !== undefined) return;
    if (part.length > 0) this.#parts.push(part);
    this.#hasMore = hasMore;
    this.#wake?.();
  }

  /** Fails the stream, since the rest will not arrive. The error gets the fields of `status`. */
  fail(reason: string, status?: object): void {
    if (!this.#hasMore) return;
    this.#failure ??= Object.assign(new Error(reason), status);
    this.#wake?.();
  }

  /** The same, and drops what has not been read. */
  refuse(failure: Error): void {
    this.#parts.length = 0;
    this.#failure = failure;
    this.#wake?.();
  }
}

/** A body that is sent in parts, with backpressure. */
export class OutgoingBody {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  #room = PARTS_MAX;
  #wake: (() => void) | undefined;
  #isCancelled = false;

  constructor(stream: ReadableStream<Uint8Array>) {
    this.#reader = stream.getReader();
  }

  /** Resolves at the end of the body. Rejects if its source fails. */
  async send(write: (part: Uint8Array, hasMore: boolean) => void): Promise<void> {
    for (;;) {
      const { done, value = new Uint8Array(0) } = await this.#reader.read();
      if (this.#isCancelled) return;
      if (done) return write(value, false);
      for (let at = 0; at < value.length; at += PART_BYTES) {
        while (this.#room === 0 && !this.#isCancelled)
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        if (this.#isCancelled) return;
        this.#room -= 1;
        write(value.subarray(at, at + PART_BYTES), true);
      }
    }
  }

  onRead(): void {
    this.#room += 1;
    this.#wake?.();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#wake?.();
    void this.#reader.cancel().catch(() => undefined);
  }
}

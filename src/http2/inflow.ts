import { DEFAULT_WINDOW_BYTES } from "./frames.ts";
import type { FrameWriter } from "./frame-writer.ts";

/** Reopened as bytes arrive, so a stream that is not read never blocks the others. Stream windows bound the memory. */
const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;

/** A read that needs more than the default window. */
export interface LargeRead {
  readonly bytes: number;
  readonly onGranted: () => void;
}

/**
 * Flow control of a connection's requests. Large reads get their windows in the order of arrival, within one budget:
 * with all windows open, a client that interleaves many large requests would fill the memory before it completes one.
 */
export class Inflow {
  readonly writer: FrameWriter;
  /** Of all streams. */
  unreadBytes = 0;
  readonly #grantedBytesMax: number;
  readonly #waiting = new Set<LargeRead>();
  #grantedBytes = 0;
  #usedBytes = 0;

  constructor(writer: FrameWriter, grantedBytesMax: number) {
    this.writer = writer;
    this.#grantedBytesMax = grantedBytesMax;
    writer.windowUpdate(0, CONNECTION_WINDOW_BYTES - DEFAULT_WINDOW_BYTES);
  }

  /** Counts a DATA frame of any stream, also of a closed one. */
  received(bytes: number): void {
    this.#usedBytes += bytes;
    if (this.#usedBytes < CONNECTION_WINDOW_BYTES / 2) return;
    this.writer.windowUpdate(0, this.#usedBytes);
    this.#usedBytes = 0;
  }

  request(read: LargeRead): void {
    this.#waiting.add(read);
    this.#grant();
  }

  /** Ends a read, whether it was granted or still waits. */
  release(read: LargeRead): void {
    if (!this.#waiting.delete(read)) this.#grantedBytes -= read.bytes;
    this.#grant();
  }

  #grant(): void {
    for (const read of this.#waiting) {
      if (this.#grantedBytes > 0 && this.#grantedBytes + read.bytes > this.#grantedBytesMax) return;
      this.#waiting.delete(read);
      this.#grantedBytes += read.bytes;
      read.onGranted();
    }
  }
}

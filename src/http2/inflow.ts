import type { Clock } from "../base/index.ts";
import { DEFAULT_WINDOW_BYTES } from "./frames.ts";
import type { FrameWriter } from "./frame-writer.ts";

/** Reopened as bytes arrive, so a stream that is not read never blocks the others. Stream windows bound the memory. */
const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;
/** While reads wait, a granted one that has received nothing for this long gives up its place. */
const REVIEW_MS = 250;
/** Reads are refused when the agent's budget has had no room for so many reviews. Stalled claims are evicted sooner. */
const BLOCKED_REVIEWS_MAX = 8;

/** A read that needs more than the default window. */
export interface LargeRead {
  readonly bytes: number;
  receivedBytes(): number;
  /** False: the agent's budget has no room now. */
  reserve(): boolean;
  onGranted(): void;
  /** Must release the read. */
  onRefused(): void;
}

/**
 * Flow control of a connection's requests. Large reads get their windows in the order of arrival, within one limit:
 * with all windows open, a client that interleaves many large requests would fill the memory before it completes one.
 */
export class Inflow {
  readonly writer: FrameWriter;
  /** Of all streams. */
  unreadBytes = 0;
  readonly #clock: Clock;
  readonly #grantedBytesMax: number;
  #waiting = new Set<LargeRead>();
  /** With what each had received at the last review. */
  readonly #granted = new Map<LargeRead, number | undefined>();
  #grantedBytes = 0;
  #usedBytes = 0;
  #isReviewDue = false;
  #blockedReviews = 0;
  #isGranting = false;

  constructor(writer: FrameWriter, clock: Clock, grantedBytesMax: number) {
    this.writer = writer;
    this.#clock = clock;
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
    this.#waiting.delete(read);
    if (this.#ungrant(read)) this.#grant();
  }

  #ungrant(read: LargeRead): boolean {
    if (!this.#granted.delete(read)) return false;
    this.#grantedBytes -= read.bytes;
    return true;
  }

  /** False: the next read lacks room in the agent's budget. */
  #grant(): boolean {
    // A reservation may evict a stream of this connection, which then releases its read.
    if (this.#isGranting) return true;
    this.#isGranting = true;
    let hasRoom = true;
    for (const read of this.#waiting) {
      if (this.#grantedBytes > 0 && this.#grantedBytes + read.bytes > this.#grantedBytesMax) break;
      hasRoom = read.reserve();
      if (!hasRoom) break;
      // It may have been evicted with its connection.
      if (!this.#waiting.delete(read)) continue;
      this.#granted.set(read, undefined);
      this.#grantedBytes += read.bytes;
      this.#blockedReviews = 0;
      read.onGranted();
    }
    this.#isGranting = false;
    if (this.#waiting.size > 0 && !this.#isReviewDue) {
      this.#isReviewDue = true;
      this.#clock.at(this.#clock.now() + REVIEW_MS, () => this.#onReview());
    }
    return hasRoom;
  }

  /** A proxy may put many clients on one connection, and a stalled one must not block the others. */
  #onReview(): void {
    this.#isReviewDue = false;
    const grantedBytes = this.#grantedBytes;
    for (const [read, before] of this.#granted)
      if (read.receivedBytes() === before) this.#ungrant(read);
      else this.#granted.set(read, read.receivedBytes());
    // The reads that wait longest may be as stalled as those before them.
    if (this.#grantedBytes < grantedBytes) this.#waiting = new Set([...this.#waiting].toReversed());
    this.#blockedReviews = this.#grant() ? 0 : this.#blockedReviews + 1;
    if (this.#blockedReviews < BLOCKED_REVIEWS_MAX) return;
    this.#blockedReviews = 0;
    for (const read of this.#waiting) read.onRefused();
  }
}

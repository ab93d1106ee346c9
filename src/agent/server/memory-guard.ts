import { heapSize } from "bun:jsc";
import { readFileSync } from "node:fs";
import type { Clock, Timer } from "../../base/index.ts";
import { collectEverywhere } from "../../storage/index.ts";

const MIB = 1024 * 1024;
/** What a busy server needs beside its main thread's live heap: Workers, compiled code, buffers and garbage. */
const BESIDE_HEAP_BYTES = 256 * MIB;
/** Of the limit: what the process may take after a collection, and at any time. */
const SHORT_SHARE = 0.88;
const NEARLY_FULL_SHARE = 0.94;
/** Memory is polled often enough for this growth. So a server with much room hardly ever wakes up. */
const BYTES_PER_MS_MAX = MIB;
const POLL_MS_MIN = 10;
/** Only a collection shows that a shortage is over. */
const RECHECK_MS = 2000;

/** The memory of a process, in bytes. */
export interface ProcessMemory {
  /** What the kernel cannot reclaim. */
  readonly used: () => number;
  /** Collects garbage, asks the Workers to do so too, and returns the size of the main thread's live heap. */
  readonly collect: () => number;
}

/**
 * Keeps a server below its memory limit, in three steps. It collects garbage sooner than the runtime would. It has the
 * listeners drop what they can. And `isShort` holds while that is not enough.
 */
export class MemoryGuard {
  readonly limitBytes: number;
  readonly #clock: Pick<Clock, "now" | "at">;
  readonly #memory: ProcessMemory;
  readonly #listeners = new Set<() => void>();
  /** A tenth is lost to fragmentation, which lasts: so listeners must act long before the process is full. */
  readonly #liveBytesMax: number;
  #timer: Timer | undefined;
  #collectAt = Infinity;
  /** The smallest live heap since the listeners last acted. If it has not grown since, they would free nothing. */
  #leastLiveBytes = 0;
  #shortAt: number | undefined;

  constructor(clock: Pick<Clock, "now" | "at">, limitBytes: number, memory: ProcessMemory = OWN_MEMORY) {
    this.#clock = clock;
    this.limitBytes = limitBytes;
    this.#memory = memory;
    this.#liveBytesMax = Math.max(0.4 * limitBytes, 0.9 * limitBytes - BESIDE_HEAP_BYTES);
    this.#poll();
  }

  get isShort(): boolean {
    return this.#shortAt !== undefined;
  }

  get freeBytes(): number {
    return this.limitBytes - this.#memory.used();
  }

  /** Unlike `isShort`, it counts the heaps of Workers, but also free memory that the allocator keeps. */
  get isNearlyFull(): boolean {
    return this.#memory.used() > NEARLY_FULL_SHARE * this.limitBytes;
  }

  /** Returns a function that removes the listener. */
  onPressure(drop: () => void): () => void {
    this.#listeners.add(drop);
    return () => void this.#listeners.delete(drop);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #poll(): void {
    const limit = this.limitBytes;
    let used = this.#memory.used();
    if (used >= this.#collectAt || this.#clock.now() >= (this.#shortAt ?? Infinity) + RECHECK_MS) {
      this.#collect();
      used = this.#memory.used();
      this.#collectAt = Infinity;
    }
    const step = Math.max(limit / 64, (limit - used) / 4);
    this.#collectAt = Math.min(this.#collectAt, Math.max(this.#liveBytesMax, limit / 2, used + step));
    const waitMs = Math.max(POLL_MS_MIN, (this.#collectAt - used) / BYTES_PER_MS_MAX);
    this.#timer = this.#clock.at(this.#clock.now() + waitMs, () => this.#poll());
  }

  #collect(): void {
    const limit = this.limitBytes;
    let live = this.#memory.collect();
    // `#liveBytesMax` may be too high: the allocator rounds a value's size up by as much as a quarter.
    const isTight = (): boolean => this.#memory.used() > SHORT_SHARE * limit;
    if ((live > this.#liveBytesMax || isTight()) && live > this.#leastLiveBytes + limit / 16) {
      for (const drop of this.#listeners) drop();
      live = this.#memory.collect();
      this.#leastLiveBytes = live;
    }
    this.#leastLiveBytes = Math.min(this.#leastLiveBytes, live);
    // With less live data, most of the process is free memory that the allocator will reuse.
    const isShort = live > limit / 2 && (live > this.#liveBytesMax ? isTight() : this.isNearlyFull);
    this.#shortAt = isShort ? this.#clock.now() : undefined;
  }
}

const OWN_MEMORY: ProcessMemory = {
  used: () => {
    try {
      if (process.platform !== "linux") return process.memoryUsage.rss();
      // Without the pages of the executable.
      const kib = /RssAnon:\s*(\d+)/.exec(readFileSync("/proc/self/status", "latin1"))?.[1];
      return kib === undefined ? process.memoryUsage.rss() : 1024 * Number(kib);
    } catch {
      // There is no free file descriptor, or no /proc. The heap is the part that the guard can act on.
      return heapSize();
    }
  },
  collect: () => {
    collectEverywhere();
    // `process.memoryUsage` throws without a free file descriptor.
    return heapSize();
  },
};

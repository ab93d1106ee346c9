import type { Clock } from "../../base/index.ts";
import type { KvQueries } from "../../fsm/index.ts";
import { perServer } from "./per-server.ts";

const UNCOUNTED_BYTES = 4096;
const TURN_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Counts the large values that reads of single keys copy in a turn of the event loop. Thousands of reads may resume
 * after one round of Raft, and each copy stays in memory until its response is encoded.
 */
class DirectReads {
  readonly #clock: Clock;
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** False: the read must queue, as lists do. */
  admits(kv: Pick<KvQueries, "valueBytesOf">, key: Uint8Array): boolean {
    return this.#bytes < TURN_BYTES_MAX || kv.valueBytesOf(key) < UNCOUNTED_BYTES;
  }

  count(valueBytes: number): void {
    if (valueBytes < UNCOUNTED_BYTES) return;
    if (this.#bytes === 0) this.#clock.defer(() => void (this.#bytes = 0));
    this.#bytes += valueBytes;
  }
}

export const directReadsOf = perServer(({ clock }) => new DirectReads(clock));

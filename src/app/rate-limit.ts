import type { Clock } from "../base/index.ts";

/** The number of clients tracked: beyond it, the longest idle ones start with a full bucket again. */
const CLIENTS_MAX = 10_000;

interface Bucket {
  tokens: number;
  at: number;
}

/** Limits the requests a second of each client, with a token bucket. */
export class RateLimit {
  readonly #perSecond: number;
  readonly #burst: number;
  readonly #clock: Pick<Clock, "now">;
  /** By client, the most recent client last. */
  readonly #buckets = new Map<string, Bucket>();

  /** 0: no limit. By default a burst may have as many requests as one second. */
  constructor(perSecond: number, clock: Pick<Clock, "now">, burst = perSecond) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#clock = clock;
  }

  get isOff(): boolean {
    return this.#perSecond === 0;
  }

  /** Seconds until the client may retry; 0: now, and that was counted. */
  take(client: string): number {
    if (this.#perSecond === 0) return 0;
    const now = this.#clock.now();
    const known = this.#buckets.get(client) ?? { tokens: this.#burst, at: now };
    const tokens = Math.min(this.#burst, known.tokens + ((now - known.at) / 1000) * this.#perSecond);
    this.#buckets.delete(client);
    this.#buckets.set(client, { tokens: tokens >= 1 ? tokens - 1 : tokens, at: now });
    if (this.#buckets.size > CLIENTS_MAX)
      for (const [oldest] of this.#buckets) {
        this.#buckets.delete(oldest);
        break;
      }
    return tokens >= 1 ? 0 : (1 - tokens) / this.#perSecond;
  }
}

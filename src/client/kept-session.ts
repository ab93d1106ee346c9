import { toError } from "./errors.ts";
import { msSince, now, type Instant } from "./instant.ts";
import { backoffMs, Scope, sleep } from "./scope.ts";

/** Timers stand still while the host is suspended, so the deadline is checked at least this often. */
const CHECK_MS = 250;
const RETRY_MS_MAX = 200;

/** The requests that keep a session alive, in the native API or in Consul's. */
export interface SessionCalls {
  /** Resolves with the session's ID. */
  readonly open: () => Promise<string>;
  /** False: it failed, and a retry may succeed. An error means that the session is lost, and says why. */
  readonly renew: (id: string, signal: AbortSignal) => Promise<boolean>;
  readonly end: (id: string) => Promise<void>;
  /** Is called when a renewal is slow, before the next one is sent beside it. */
  readonly onSlow?: () => void;
}

/**
 * A session that is renewed until it is ended or lost. It is lost `lostAfterMs` after the last successful renewal was
 * sent, by this process's own clock: the cluster never expires it less than a TTL after that.
 */
export class KeptSession {
  readonly id: string;
  /** Resolves with the reason once the session may be gone. */
  readonly lost: Promise<string>;
  readonly #calls: SessionCalls;
  readonly #lostAfterMs: number;
  readonly #scope = new Scope();
  #renewedAt: Instant;
  #lostReason: string | undefined;

  private constructor(calls: SessionCalls, id: string, lostAfterMs: number, sentAt: Instant) {
    this.id = id;
    this.#calls = calls;
    this.#lostAfterMs = lostAfterMs;
    this.#renewedAt = sentAt;
    this.lost = new Promise((resolve) => {
      this.signal.addEventListener("abort", () => this.#lostReason !== undefined && resolve(this.#lostReason));
    });
    void this.#keepRenewing();
    void this.#watchDeadline();
  }

  static async open(calls: SessionCalls, { lostAfterMs }: { readonly lostAfterMs: number }): Promise<KeptSession> {
    const sentAt = now();
    return new KeptSession(calls, await calls.open(), lostAfterMs, sentAt);
  }

  /** Aborts when the session is lost or ended. */
  get signal(): AbortSignal {
    return this.#scope.signal;
  }

  get isLost(): boolean {
    return this.lostReason !== undefined;
  }

  /** Reads the clock, so it is right after a freeze of the process even before any timer has fired. */
  get lostReason(): string | undefined {
    if (msSince(this.#renewedAt) >= this.#lostAfterMs)
      this.#lose(`the session could not be renewed for ${this.#lostAfterMs} ms`);
    return this.#lostReason;
  }

  /** Stops renewing, and deletes the session. If that fails, it expires by its TTL. */
  async end(): Promise<void> {
    this.abandon();
    await this.#calls.end(this.id).catch(() => {});
  }

  /** Stops renewing, and lets the session expire. */
  abandon(): void {
    this.#scope.abort();
  }

  #lose(reason: string): void {
    if (this.signal.aborted) return;
    this.#lostReason = reason;
    this.#scope.abort();
  }

  async #keepRenewing(): Promise<void> {
    const intervalMs = this.#lostAfterMs / 3;
    for (let failures = 0; ;) {
      const dueMs = intervalMs - msSince(this.#renewedAt);
      await sleep(failures === 0 ? dueMs : backoffMs(failures, RETRY_MS_MAX), this.signal);
      if (this.isLost || this.signal.aborted) return;
      // A late response still counts, but the next renewal does not wait for it: that agent or leader may be dead.
      const patience = new Scope(this.signal);
      const isRenewed = await Promise.race([this.#renew(), sleep(intervalMs / 2, patience.signal)]);
      if (isRenewed === undefined && !patience.signal.aborted) this.#calls.onSlow?.();
      patience.abort();
      failures = isRenewed === true || msSince(this.#renewedAt) < intervalMs ? 0 : failures + 1;
    }
  }

  async #renew(): Promise<boolean> {
    const sentAt = now();
    try {
      const isRenewed = await this.#calls.renew(this.id, this.signal);
      if (isRenewed && sentAt.monotonic > this.#renewedAt.monotonic) this.#renewedAt = sentAt;
      return isRenewed;
    } catch (error) {
      this.#lose(toError(error).message);
      return false;
    }
  }

  async #watchDeadline(): Promise<void> {
    while (!this.isLost && !this.signal.aborted)
      await sleep(Math.min(CHECK_MS, this.#lostAfterMs - msSince(this.#renewedAt)), this.signal);
  }
}

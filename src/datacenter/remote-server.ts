import { STALE_MS, stateAgeMs } from "../base/index.ts";
import type { Target } from "./dial.ts";
import { createPool, exchange, type Exchange, type Outcome } from "./exchange.ts";
import { probe, type Expected, type Probed } from "./probe.ts";

/** One address of a linked datacenter: its connections, and the result of its last poll. */
export class RemoteServer {
  target: Target;
  /** Undefined: it has not been polled. */
  last: Probed | undefined;
  /** A request has failed since the last poll. */
  isSuspect = false;
  /** The last poll, or a response since, came from an old state. */
  isStale = false;
  readonly #pool = createPool();
  /** Waiting requests cannot take the poll's connection. */
  readonly #pollPool = createPool();
  readonly #running = new Set<AbortController>();

  constructor(target: Target) {
    this.target = target;
  }

  get isUp(): boolean {
    return this.last?.kind === "found" && this.last.site !== undefined;
  }

  /** Requests go to the lowest first. */
  get rank(): number {
    if (this.last?.kind !== "found" || !this.isUp) return 3;
    return this.isSuspect ? 2 : Number(this.isStale);
  }

  async poll(expected: Expected, signal: AbortSignal): Promise<void> {
    const last = await probe(this.target, expected, { pool: this.#pollPool, signal });
    [this.last, this.isSuspect] = [last, false];
    this.isStale = last.kind === "found" && last.ageMs >= STALE_MS;
    if (!this.isUp) this.endRequests(last.kind === "found" ? "it has ended the link" : last.reason);
  }

  /** A write gets a new connection: on a kept one that has just been closed, its outcome would be unknown. */
  async send(request: Omit<Exchange, "pool">, isRead: boolean): Promise<Outcome> {
    const running = new AbortController();
    const abort = (): void => running.abort(request.signal.reason);
    const end = (): void => {
      this.#running.delete(running);
      request.signal.removeEventListener("abort", abort);
    };
    this.#running.add(running);
    request.signal.addEventListener("abort", abort);
    if (request.signal.aborted) abort();
    const pool = isRead ? this.#pool : undefined;
    const outcome = await exchange(this.target, { ...request, signal: running.signal, pool });
    if (outcome.kind === "answer") void outcome.ended.then(end);
    else end();
    this.isStale ||= outcome.kind === "answer" && stateAgeMs(outcome.response.headers) >= STALE_MS;
    return outcome;
  }

  endRequests(reason: string): void {
    for (const running of this.#running) running.abort(new Error(reason));
    this.#pool.destroy();
  }

  close(reason: string): void {
    this.endRequests(reason);
    this.#pollPool.destroy();
  }
}

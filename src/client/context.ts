import { KonsulError } from "./errors.ts";
import { Login, type LoginOptions } from "./login.ts";
import { bodyOf, notAnAgent } from "./reply.ts";
import { holdRequest } from "./runtime.ts";
import { Scope, sleep } from "./scope.ts";
import { Transport, type TransportOptions } from "./transport.ts";
import { Turns } from "./turns.ts";

/** What the parts of one client share: the transport, and the work that `close` ends. */
export class Context {
  readonly transport: Transport;
  readonly onError: (error: Error) => void;
  readonly updates = new Turns();
  readonly acquisitions = new Turns();
  /** Ends watches, registrations and locks. Requests continue, so that these can clean up. */
  readonly #closing = new Scope();
  readonly #closed = new Scope();
  readonly #running = new Set<Promise<unknown>>();
  readonly #login: Login | undefined;
  #close: Promise<void> | undefined;

  constructor(options: TransportOptions, onError: (error: Error) => void, login?: LoginOptions) {
    this.#login = login && new Login(login, () => this.transport, onError);
    this.transport = new Transport({ ...options, credentials: this.#login, signal: this.#closed.signal });
    this.onError = onError;
  }

  /** The scope of long-running work, which the caller must close. @throws KonsulError if the client is closed */
  scope(signal?: AbortSignal): Scope {
    this.#closing.signal.throwIfAborted();
    return new Scope(signal, this.#closing.signal);
  }

  /** Makes `close` wait for this work. */
  async track<Result>(work: Promise<Result>): Promise<Result> {
    this.#running.add(work);
    try {
      return await work;
    } finally {
      this.#running.delete(work);
    }
  }

  /** Precedes work that retries without end, so that a wrong address is an error and not a hang. @throws KonsulError */
  async connect(signal: AbortSignal | undefined): Promise<void> {
    if (this.transport.hasReached) return;
    // A login needs a leader, for which that work waits.
    const reply = await this.transport.request({ path: "/health/live", signal, ...(this.#login && { own: {} }) });
    if (bodyOf<{ readonly status?: unknown }>(reply).status !== "live") throw notAnAgent(reply);
  }

  /** Runs a watch, which ends without an error when the signal aborts or the client closes. */
  async *watch<Item>(
    signal: AbortSignal | undefined,
    items: (signal: AbortSignal) => AsyncIterable<Item>,
  ): AsyncGenerator<Item, void> {
    const scope = new Scope(signal, this.#closing.signal);
    const release = holdRequest(this.onError);
    try {
      await this.connect(scope.signal);
      yield* items(scope.signal);
    } catch (error) {
      if (!scope.signal.aborted) throw error;
    } finally {
      release();
      scope.abort();
    }
  }

  async close(): Promise<void> {
    this.#close ??= this.#stop();
    return this.#close;
  }

  async #stop(): Promise<void> {
    const reason = new KonsulError("closed", "The client is closed");
    this.#closing.abort(reason);
    // Bounded, because work under a lock may ignore its signal, or be the caller of `close`.
    const limit = sleep(this.transport.options.timeoutMs, this.#closed.signal);
    await Promise.race([Promise.allSettled(this.#running), limit]);
    await this.#login?.logOut(this.transport.options.attemptMs);
    this.#closed.abort(reason);
  }
}

import { AgentList } from "./agent-list.ts";
import { Attempts, type AgentRequest, type Prepared, type TransportOptions } from "./attempt.ts";
import { ConnectionError } from "./connection-error.ts";
import { ForeignResponseError, isOfClientAgent, isTransient, KonsulError, OutcomeUnknownError } from "./errors.ts";
import { bodyOf, errorOf, type Reply } from "./reply.ts";
import { isResultOfWrite, mayBeApplied, mayPassSoon, type Retry } from "./retry.ts";
import { backoffMs, Scope, sleep } from "./scope.ts";

export type { AgentRequest, TransportOptions };

const BACKOFF_MS_MAX = 400;
/** The agent retains a write's result for its retry time and this margin. No retry begins in the last half of that. */
const RESULT_MARGIN_MS = 60_000;
const RESULT_MS_MAX = 3_600_000;

/** A failed attempt, with its response if there was one. */
interface Failure {
  readonly error: KonsulError;
  readonly reply?: Reply;
}

/** Sends requests to the agents, and decides which failed attempts are repeated. */
export class Transport {
  readonly options: TransportOptions;
  readonly #agents: AgentList;
  readonly #attempts: Attempts;

  constructor(options: TransportOptions) {
    this.options = options;
    this.#agents = new AgentList(options.addresses, options.fetch);
    this.#attempts = new Attempts(options, this.#agents);
  }

  /** Whether a request has ever succeeded. From then on, a response that is not an agent's means an outage. */
  get hasReached(): boolean {
    return this.#attempts.hasReached;
  }

  /** The body of a successful response, after retries. @throws KonsulError, or the reason of the signal */
  async json<Body>(request: AgentRequest): Promise<Body> {
    let reply: Reply;
    try {
      reply = await this.request(request);
      if (reply.status >= 300) throw errorOf(reply);
    } catch (error) {
      const isUnknown = retryOf(request) !== "always" && error instanceof KonsulError && mayBeApplied(error);
      throw isUnknown ? new OutcomeUnknownError(error) : error;
    }
    return bodyOf(reply);
  }

  /**
   * Retries until the timeout, and returns an agent's last response of any status. If an attempt may have applied a write, and
   * no later one tells its result, the failure of that attempt is the outcome. @throws KonsulError
   */
  async request(given: AgentRequest): Promise<Reply> {
    const request = prepare(given);
    const { timeoutMs = this.options.timeoutMs, attemptMs = this.options.attemptMs } = request;
    const deadline = performance.now() + timeoutMs;
    const resultMs = Math.max(timeoutMs, attemptMs) + RESULT_MARGIN_MS;
    // In a browser, `Idempotency-TTL` would fail the CORS preflight at a proxy that does not list it.
    const isInBrowser = "origin" in globalThis;
    if (resultMs < RESULT_MS_MAX && !isInBrowser) request.resultMs = resultMs;
    // By the wall clock, which also runs while the machine is suspended.
    const lastRetryAt = Date.now() + resultMs - RESULT_MARGIN_MS / 2;
    const scope = new Scope(request.signal, this.options.signal);
    let firstUnknownFailure: Failure | undefined;
    try {
      for (let attempts = 1; ; attempts += 1) {
        const failure = await this.#attempts.send(request).then(toFailure, (error: unknown): Failure => {
          if (error instanceof KonsulError) return { error };
          if (firstUnknownFailure === undefined) throw error;
          return firstUnknownFailure;
        });
        if (!("error" in failure)) return failure;
        const { error, reply } = failure;
        if (isResultOfWrite(error)) return settle(failure);
        if (request.retry !== "always" && mayBeApplied(error)) {
          firstUnknownFailure ??= failure;
          request.isUnknown = true;
        }
        const leftMs = deadline - performance.now();
        // An agent that hangs can use up the whole timeout. Another one still gets its turn.
        const isInTime = leftMs > 0 || (attempts === 1 && this.#isOfOneAgent(error));
        // After a failover, the client agent that keeps the instance may be back at another address.
        if (isOfClientAgent(error)) this.#agents.skip(reply?.url);
        if (!isInTime || scope.signal.aborted || !this.#mayRetry(request, error, attempts))
          return settle(firstUnknownFailure ?? failure);
        const askedMs = error.status === 429 ? Number(reply?.headers.get("retry-after")) * 1000 || 0 : 0;
        await sleep(Math.min(leftMs, askedMs + backoffMs(attempts, BACKOFF_MS_MAX)), scope.signal);
        if (firstUnknownFailure !== undefined && Date.now() > lastRetryAt) return settle(firstUnknownFailure);
      }
    } finally {
      scope.close();
    }
  }

  /** One attempt, for callers with their own retry loop. After a failure, the next one goes to another agent. */
  async attempt(request: AgentRequest): Promise<Reply> {
    return this.#attempts.send({ ...prepare(request), doubtsNotFound: true });
  }

  /**
   * The body of a successful response as it arrives. `silenceMs` limits the wait for each part. With `shouldRetry`, it
   * retries until the timeout as long as no part has arrived. @throws KonsulError
   */
  async *stream(given: AgentRequest, silenceMs: number): AsyncGenerator<Uint8Array> {
    const request: Prepared = { ...prepare(given), doubtsNotFound: true };
    const deadline = performance.now() + (request.timeoutMs ?? this.options.timeoutMs);
    let mayRetry = request.shouldRetry !== undefined;
    for (let attempts = 1; ; attempts += 1) {
      try {
        for await (const part of this.#attempts.stream(request, silenceMs)) {
          mayRetry = false;
          yield part;
        }
        return;
      } catch (error) {
        const leftMs = deadline - performance.now();
        if (!mayRetry || leftMs <= 0 || !(error instanceof KonsulError) || !this.#mayRetry(request, error, attempts))
          throw error;
        await sleep(Math.min(leftMs, backoffMs(attempts, BACKOFF_MS_MAX)), request.signal);
      }
    }
  }

  /** The current token. @throws KonsulError, or the reason of the signal */
  async secret(signal: AbortSignal | undefined): Promise<string | undefined> {
    return this.#attempts.secret(signal);
  }

  /** Leaves the current agent: it responds, but too slowly. */
  skip(): void {
    this.#agents.skip();
  }

  #mayRetry({ retry, shouldRetry }: Prepared, error: KonsulError, attempts: number): boolean {
    if (isOfClientAgent(error)) return attempts < this.options.addresses.length;
    if (!isTransient(error) || !mayPassSoon(error, this.options.addresses.length)) return false;
    const isRepeatable = retry === "always" || (retry === "with-key" && this.options.datacenter === undefined);
    return (isRepeatable || !mayBeApplied(error)) && shouldRetry?.(error) !== false;
  }

  #isOfOneAgent(error: KonsulError): boolean {
    const isOfAddress =
      error instanceof ConnectionError ? error.failure.probed === undefined : error instanceof ForeignResponseError;
    return isOfAddress && this.options.addresses.length > 1;
  }
}

function retryOf({ method = "GET", retry }: AgentRequest): Retry {
  return retry ?? (method === "GET" ? "always" : "if-not-applied");
}

function prepare(request: AgentRequest): Prepared {
  const retry = retryOf(request);
  return { ...request, retry, id: retry === "always" ? undefined : crypto.randomUUID() };
}

function toFailure(reply: Reply): Reply | Failure {
  return reply.status < 300 ? reply : { error: errorOf(reply), reply };
}

function settle({ error, reply }: Failure): Reply {
  if (reply === undefined) throw error;
  return reply;
}

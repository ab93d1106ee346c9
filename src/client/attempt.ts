import { hasAgentBody } from "./agent-body.ts";
import { PROBE, type AgentList, type Fetch } from "./agent-list.ts";
import { hasAgentHeaders, isJson, isOfAgent } from "./agent-response.ts";
import { ConnectionError, type ConnectionFailure } from "./connection-error.ts";
import { ForeignResponseError, isTransientStatus, type ForeignResponse, type KonsulError } from "./errors.ts";
import { errorOf, excerptOf, withQuery, type Reply } from "./reply.ts";
import type { Retry } from "./retry.ts";
import { Scope } from "./scope.ts";
import { secretOf, type Credentials, type TokenSource } from "./token.ts";

export interface TransportOptions {
  readonly addresses: readonly string[];
  readonly token: TokenSource | undefined;
  /** A linked datacenter, to which the agents forward all requests. */
  readonly datacenter?: string | undefined;
  /** Replaces `token`. */
  readonly credentials?: Credentials | undefined;
  /** How long a request is retried. */
  readonly timeoutMs: number;
  /** The time limit of one attempt. */
  readonly attemptMs: number;
  readonly fetch: Fetch;
  /** Aborts all requests. */
  readonly signal?: AbortSignal;
}

export interface AgentRequest {
  /** Default: GET. */
  readonly method?: string;
  /** With the query. */
  readonly path: string;
  /** Text is JSON. Bytes are a value. */
  readonly body?: string | Uint8Array | Blob | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** Default: `always` for GET, else `if-not-applied`. */
  readonly retry?: Retry;
  readonly signal?: AbortSignal | undefined;
  /** Override the transport's options. */
  readonly timeoutMs?: number;
  readonly attemptMs?: number;
  /** Credentials of this request alone: a token, or without one, its body. */
  readonly own?: { readonly secret?: string };
  /** Is called before each retry, and can veto it. */
  readonly shouldRetry?: ((error: KonsulError) => boolean) | undefined;
}

export interface Prepared extends AgentRequest {
  readonly retry: Retry;
  /** The request ID of a write, and its idempotency key. */
  readonly id: string | undefined;
  /** How long the agent is asked to retain the result of that key; missing: its default. */
  resultMs?: number;
  /** That of the last attempt. */
  secret?: string | undefined;
  /** An attempt may have applied the write. Its idempotency key is known only under the same token. */
  isUnknown?: true;
  /** A 404 ends a watch's key or a lock, so it takes more than its body to believe it. */
  readonly doubtsNotFound?: true;
}

interface Opened {
  readonly address: string;
  readonly url: string;
  readonly response: Response;
}

/** Sends a request once: chooses the agent, and renews a denied token. `Transport` retries. */
export class Attempts {
  /** Whether a request has ever succeeded. */
  hasReached = false;
  readonly #options: TransportOptions;
  readonly #agents: AgentList;

  constructor(options: TransportOptions, agents: AgentList) {
    this.#options = options;
    this.#agents = agents;
  }

  async send(request: Prepared): Promise<Reply> {
    const scope = new Scope(request.signal, this.#options.signal);
    try {
      for (let left = this.#replacementsMax; ; left -= 1) {
        const reply = await this.#read(request, await this.#open(request, scope), scope);
        if (left === 0 || !(await this.#hasNewToken(request, reply.status, scope))) return reply;
      }
    } finally {
      scope.close();
    }
  }

  async *stream(request: Prepared, silenceMs: number): AsyncGenerator<Uint8Array> {
    const scope = new Scope(request.signal, this.#options.signal);
    try {
      let opened = await this.#open(request, scope);
      for (let left = this.#replacementsMax; left > 0 && !opened.response.ok; left -= 1) {
        const reply = await this.#read(request, opened, scope);
        if (!(await this.#hasNewToken(request, reply.status, scope))) throw errorOf(reply);
        opened = await this.#open(request, scope);
      }
      const { ok, status, body } = opened.response;
      if (!ok || body === null) throw errorOf(await this.#read(request, opened, scope));
      if (!isOfAgent(opened.response, request.path)) throw this.#foreign(opened.address, { url: opened.url, status });
      try {
        for await (const part of body) {
          scope.limit(Infinity);
          yield part;
          scope.limit(silenceMs);
        }
      } catch (cause) {
        throw this.#failed(request, { address: opened.address, url: opened.url, cause, hasBegun: true }, scope);
      }
    } finally {
      scope.abort();
    }
  }

  /** The current token. @throws KonsulError, or the reason of the signal */
  async secret(signal: AbortSignal | undefined): Promise<string | undefined> {
    const { credentials, token, attemptMs } = this.#options;
    return credentials === undefined ? secretOf(token, signal, attemptMs) : credentials.secret(signal);
  }

  get #replacementsMax(): number {
    return this.#options.credentials?.replacementsMax ?? 1;
  }

  /** Whether an agent has denied a request that may be repeated, and its token has been replaced. */
  async #hasNewToken({ own, secret, isUnknown }: Prepared, status: number, scope: Scope): Promise<boolean> {
    if ((status !== 401 && status !== 403) || own !== undefined) return false;
    if (status === 401) this.#options.credentials?.onUnknown(secret);
    else this.#options.credentials?.onDenied?.(secret);
    // A login has its own time limit.
    return isUnknown !== true && (await this.secret(scope.limit(Infinity).signal)) !== secret;
  }

  async #open(request: Prepared, scope: Scope): Promise<Opened> {
    const { fetch, attemptMs, datacenter } = this.#options;
    if (request.own !== undefined) request.secret = request.own.secret;
    else if (request.isUnknown !== true) request.secret = await this.secret(scope.signal);
    const token = request.secret;
    scope.signal.throwIfAborted();
    const address = await this.#agents.choose(scope.signal, attemptMs);
    scope.limit(request.attemptMs ?? attemptMs);
    const init = { ...initOf(request, token), signal: scope.signal };
    // The probe asks for the agent itself.
    const path = withQuery(request.path, { dc: request.path === PROBE ? undefined : datacenter });
    const url = `${address}${path}`;
    let response: Response;
    try {
      response = await fetch(url, init);
    } catch (cause) {
      throw this.#failed(request, { address, url, cause }, scope);
    }
    const { ok, status, headers } = response;
    // The page of a proxy has status 200, too. Only the body tells whose an error or other JSON is.
    if (ok && !isJson(headers) && !hasAgentHeaders(response)) {
      void response.body?.cancel().catch(() => {});
      throw this.#foreign(address, { url, status });
    }
    this.hasReached ||= ok && hasAgentHeaders(response);
    return { address, url, response };
  }

  async #read(request: Prepared, opened: Opened, scope: Scope): Promise<Reply> {
    const { address, url, response } = opened;
    const { ok, status, headers } = response;
    let bytes: Uint8Array;
    try {
      bytes = new Uint8Array(await response.arrayBuffer());
      // A response that ends with its connection has no other sign of being complete.
      if (ok && isJson(headers) && !endsLikeJson(bytes)) throw new Error("the response is truncated");
    } catch (cause) {
      throw this.#failed(request, { address, url, cause, hasBegun: true }, scope);
    }
    if (!isOfAgent(response, request.path, bytes)) {
      const isDoubted = status === 404 && request.doubtsNotFound === true;
      if (isDoubted || !hasAgentBody(ok, request.path, bytes))
        throw this.#foreign(address, { url, status, text: excerptOf(bytes) });
    }
    this.hasReached ||= ok && hasAgentBody(ok, request.path, bytes);
    if (isTransientStatus(status) && status !== 429) this.#agents.skip(address);
    if (this.#options.datacenter === undefined) this.#agents.noteAge(headers);
    return { url, status, headers, bytes };
  }

  #foreign(address: string, response: ForeignResponse): KonsulError {
    this.#agents.skip(address);
    return new ForeignResponseError(response, this.hasReached || this.#options.addresses.length > 1);
  }

  /** What a request throws whose connection failed or was aborted. */
  #failed(
    { retry, id }: Prepared,
    { address, cause, ...failure }: ConnectionFailure & { readonly address: string },
    { signal, exceededMs }: Scope,
  ): unknown {
    const isCancelled = signal.aborted && exceededMs === undefined;
    if (isCancelled && retry === "always") return signal.reason;
    if (!isCancelled) this.#agents.skip(address);
    const why: unknown = signal.aborted ? signal.reason : cause;
    return new ConnectionError({ ...failure, cause: why, requestId: id, timeoutMs: exceededMs });
  }
}

function endsLikeJson(bytes: Uint8Array): boolean {
  const isString = bytes[0] === 0x22;
  return (isString ? /."\s*$/ : /(?:[}\]]|^(?:null|true|false))\s*$/).test(
    new TextDecoder().decode(bytes.subarray(-8)),
  );
}

function initOf(
  { method = "GET", body, headers: given, retry, id, resultMs, isUnknown }: Prepared,
  token: string | undefined,
): RequestInit {
  const headers = new Headers(given);
  if (token !== undefined) headers.set("X-Konsul-Token", token);
  // This client follows no redirect: the leader's address may be out of reach, and the token must stay with the agent.
  if (method !== "GET") headers.set("X-Konsul-Forward", "true");
  if (id !== undefined) headers.set("X-Request-Id", id);
  if (id !== undefined && retry === "with-key") headers.set("Idempotency-Key", id);
  // An attempt without a response may wait in a paused server, so the result of its retry is retained for the hour.
  if (retry === "with-key" && resultMs !== undefined && isUnknown !== true)
    headers.set("Idempotency-TTL", String(Math.ceil(resultMs / 1000)));
  if (typeof body === "string") headers.set("Content-Type", "application/json");
  if (body instanceof Uint8Array) headers.set("Content-Type", "application/octet-stream");
  return {
    method,
    headers,
    redirect: "manual",
    // Bun silently resends a request whose reused connection breaks, and reports only the last failure. That would
    // hide that a write may have been applied, so writes get their own connection there.
    ...(retry === "always" ? {} : { keepalive: false }),
    ...(body === undefined ? {} : { body: body instanceof Uint8Array ? new Uint8Array(body) : body }),
  };
}

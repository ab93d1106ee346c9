import type { Call } from "../command.ts";
import { CommandFailed, Unreachable } from "../failures.ts";
import { connectionOf, type Connection } from "./connection.ts";
import { toRecord } from "./json-record.ts";
import { say } from "../terminal/messages.ts";
import { tellPending } from "./pending.ts";
import { keepLoopbackDirect } from "./proxy.ts";
import { serverEvents, type ServerEvent } from "./server-events.ts";
import { NoAnswer, noAnswer } from "./unreachable.ts";

/**
 * Each request uses a new connection. The runtime repeats a request when a kept connection breaks. A repeated
 * compare-and-set would find its own write and fail.
 */
const KEEPALIVE = false;
const OCTETS = "application/octet-stream";
const REDIRECTS_MAX = 3;
const LEADERLESS: ReadonlySet<string> = new Set(["no_leader", "overloaded", "shutting_down"]);
/** How often a cluster without a leader is asked again. */
const LEADER_RETRY_MS = 200;
/** Whoever waits for longer learns for what. Most changes of the leader are over before. */
const SILENT_MS = 900;
/** A stream of events carries data at least this often: a comment if there are no events. */
const EVENTS_MS = 15_000;

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly bytes: Uint8Array;
}

/** What the runtime says where it notices that an answer is cut. */
const CUT = Object.assign(new Error("The answer is cut"), { code: "ECONNRESET" });

interface Sent {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string | Blob;
  readonly type?: string;
  /** A new signal for each attempt. */
  readonly limit: () => AbortSignal;
}

/** The HTTP API of an agent: the first of the named ones that answers. */
export class Client {
  readonly #connection: Connection;
  /** Place of the agent that is asked. */
  #at = 0;
  #hasAnswered = false;

  constructor(call: Call) {
    keepLoopbackDirect();
    this.#connection = connectionOf(call);
  }

  /** Longest wait for an answer. */
  get timeoutMs(): number {
    return this.#connection.timeoutMs;
  }

  /**
   * Like `attempt`, but repeats the request while the cluster has no leader, as the write did not happen then. Gives up
   * when the time is over. @throws CommandFailed
   */
  async request(method: string, path: string, body?: unknown): Promise<Answer> {
    return this.#patient(async () => this.attempt(method, path, body), false);
  }

  /**
   * Like `request`, for writes to keys and services. With a key of its own the agent does the write once, however often
   * it comes. So it is repeated also where nobody knows whether it happened. @throws CommandFailed
   */
  async write(method: string, path: string, body?: unknown): Promise<Answer> {
    const headers = { "Idempotency-Key": crypto.randomUUID() };
    return this.#patient(async () => this.attempt(method, path, body, headers), true);
  }

  async #patient(ask: () => Promise<Answer>, isDoneOnce: boolean): Promise<Answer> {
    const begun = performance.now();
    const deadline = begun + this.#connection.timeoutMs - LEADER_RETRY_MS;
    let isTold = false;
    // The first outcome that nobody knows. A later refusal says nothing about that attempt.
    let doubt: (() => Answer) | undefined;
    for (;;) {
      const isLate = performance.now() >= deadline;
      try {
        const answer = await ask();
        const isUnknown = isDoneOnce && answer.status === 504;
        if (!isUnknown && !this.#mayPass(answer)) return answer;
        if (!isTold && performance.now() - begun >= SILENT_MS) {
          isTold = true;
          say.info(`Waiting, as the agent says: ${String(toRecord(answer.bytes)["message"])}`);
        }
        if (isUnknown) doubt ??= () => answer;
        if (isLate) return doubt?.() ?? answer;
        this.#leave();
      } catch (cause) {
        const isElsewhere = cause instanceof NoAnswer && this.#isRedirected(cause.url);
        const mayRepeat = isElsewhere && (isDoneOnce || !cause.isSent);
        if (isElsewhere && cause.isSent)
          doubt ??= () => {
            throw cause;
          };
        if (isLate || !mayRepeat) {
          if (doubt === undefined) throw cause;
          return doubt();
        }
      }
      await Bun.sleep(LEADER_RETRY_MS);
    }
  }

  /** Sends a request. A body of bytes or text is sent unchanged, anything else as JSON. @throws CommandFailed */
  async attempt(
    method: string,
    path: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Answer> {
    const isRaw = body instanceof Uint8Array;
    const sent = body === undefined || isRaw || typeof body === "string" ? body : JSON.stringify(body);
    const { url, response } = await this.#send(method, path, {
      headers,
      ...(sent === undefined ? {} : { body: sent, type: isRaw ? OCTETS : "application/json" }),
      limit: () => AbortSignal.timeout(this.#connection.timeoutMs),
    });
    return this.#whole(method, url, response);
  }

  /** The answer as JSON. @throws CommandFailed with the API's own message when it is no success */
  async json(method: string, path: string, body?: unknown): Promise<Readonly<Record<string, unknown>>> {
    const answer = await this.request(method, path, body);
    if (answer.status >= 300) throw failure(answer);
    return toRecord(answer.bytes);
  }

  /** The answer of `write` as JSON. @throws CommandFailed */
  async change(method: string, path: string, body?: unknown): Promise<Readonly<Record<string, unknown>>> {
    const answer = await this.write(method, path, body);
    if (answer.status >= 300) throw failure(answer);
    tellPending(answer.headers);
    return toRecord(answer.bytes);
  }

  /**
   * The bytes of a long answer, as they come; the wait for each part is limited. `busyMs`: how long the agent works
   * before it answers. @throws CommandFailed
   */
  async *download(path: string, busyMs = 0): AsyncGenerator<Uint8Array> {
    const silence = new Silence(busyMs + this.#connection.timeoutMs);
    try {
      const { url, response } = await this.#send("GET", path, { limit: () => silence.signal });
      if (response.status >= 300 || response.body === null) throw failure(await this.#whole("GET", url, response));
      try {
        for await (const part of response.body) {
          silence.end();
          yield part;
          silence.begin(this.#connection.timeoutMs);
        }
      } catch (cause) {
        throw this.#brokenOff("GET", url, cause);
      }
    } finally {
      silence.end();
    }
  }

  /** Sends a long body, to the leader. The answer as JSON. @throws CommandFailed */
  async upload(method: string, path: string, body: Blob): Promise<Readonly<Record<string, unknown>>> {
    const { url, response } = await this.#send(method, path, { body, limit: () => new AbortController().signal });
    const answer = await this.#whole(method, url, response);
    if (answer.status >= 300) throw failure(answer);
    return toRecord(answer.bytes);
  }

  /** Server-sent events until the stream ends or falls silent. @throws CommandFailed */
  async *events(path: string): AsyncGenerator<ServerEvent> {
    const silenceMs = EVENTS_MS + this.#connection.timeoutMs;
    const silence = new Silence(silenceMs);
    try {
      const { url, response } = await this.#send("GET", path, { limit: () => silence.signal });
      const { status, body } = response;
      if (isPassing(response)) {
        this.#leave();
        throw new Unreachable(`The agent answered with status ${status}`);
      }
      if (status >= 300 || body === null) throw failure(await this.#whole("GET", url, response));
      try {
        for await (const event of serverEvents(body)) {
          silence.end();
          yield event;
          silence.begin(silenceMs);
        }
      } catch (cause) {
        throw cause instanceof CommandFailed ? cause : this.#brokenOff("GET", url, cause);
      }
    } finally {
      silence.end();
    }
  }

  /** Tries the agents in turn. After a write, the next one is tried only if this one has certainly not received it. */
  async #send(
    method: string,
    path: string,
    sent: Sent,
  ): Promise<{ readonly url: string; readonly response: Response }> {
    const { addresses } = this.#connection;
    for (let left = addresses.length - 1; ; left -= 1) {
      const base = await this.#choose();
      try {
        return await this.#follow(method, `${base}${path}`, sent);
      } catch (cause) {
        this.#leave();
        if (!(cause instanceof NoAnswer) || (cause.isSent && method !== "GET")) throw cause;
        if (left > 0) continue;
        throw addresses.length === 1 ? cause : cause.within(`None of ${addresses.join(", ")} answers`);
      }
    }
  }

  /** Follows redirects to the leader itself, so that the token goes along. */
  async #follow(
    method: string,
    first: string,
    { headers: own = {}, body, type, limit }: Sent,
  ): Promise<{ url: string; response: Response }> {
    const { token } = this.#connection;
    const headers = {
      ...own,
      ...(token === undefined ? {} : { "X-Konsul-Token": token }),
      ...(type === undefined ? {} : { "Content-Type": type }),
    };
    let url = first;
    for (let redirects = 0; ; redirects += 1) {
      let response: Response;
      try {
        response = await fetch(url, {
          method,
          headers,
          redirect: "manual",
          keepalive: KEEPALIVE,
          signal: limit(),
          ...(body === undefined ? {} : { body }),
          ...this.#secure(url),
        });
      } catch (cause) {
        throw noAnswer({ method, url, timeoutMs: this.#connection.timeoutMs }, cause);
      }
      if (response.ok && !isOfAgent(response)) {
        void response.body?.cancel();
        throw new CommandFailed(`What answers at ${new URL(url).origin} is no Konsul agent: is a proxy in between?`);
      }
      const location = response.headers.get("location");
      if (response.status !== 307 || location === null || redirects >= REDIRECTS_MAX) return { url, response };
      url = location;
    }
  }

  /**
   * The first agent that answers. This is found out before the request is sent: without an answer, a dead host looks
   * like a slow one that got the write.
   */
  async #choose(): Promise<string> {
    const { addresses, timeoutMs } = this.#connection;
    const inTurn = addresses.map((_, place) => (this.#at + place) % addresses.length);
    for (const place of this.#hasAnswered || addresses.length === 1 ? [] : inTurn) {
      const url = `${addresses[place] ?? ""}/health/live`;
      try {
        await fetch(url, { signal: AbortSignal.timeout(timeoutMs / addresses.length), ...this.#secure(url) });
        [this.#at, this.#hasAnswered] = [place, true];
        break;
      } catch {
        // Try the next agent. If none answers, the request itself reports the error.
      }
    }
    return addresses[this.#at] ?? "";
  }

  /** The next request looks for another agent first. */
  #leave(): void {
    [this.#at, this.#hasAnswered] = [(this.#at + 1) % this.#connection.addresses.length, false];
  }

  /**
   * The request was not carried out: the cluster changes its leader, or this agent cannot serve. A node that serves
   * nothing, such as a removed one, stays so, and only another agent can help.
   */
  #mayPass({ status, bytes }: Answer): boolean {
    if (status !== 503) return false;
    const code = String(toRecord(bytes)["error"]);
    return LEADERLESS.has(code) || (code === "untrusted_node" && this.#connection.addresses.length > 1);
  }

  #isRedirected(url: string): boolean {
    return !this.#connection.addresses.some((address) => url.startsWith(`${address}/`));
  }

  /** After a redirect, the agent's name differs from the given one. */
  #secure(url: string): { readonly tls?: Bun.TLSOptions } {
    const { tls, serverName } = this.#connection;
    const all = serverName === undefined || this.#isRedirected(url) ? tls : { ...tls, serverName };
    return Object.keys(all).length === 0 ? {} : { tls: all };
  }

  /** An answer can break off behind its head, too. */
  async #whole(method: string, url: string, response: Response): Promise<Answer> {
    const { status, headers } = response;
    let bytes: Uint8Array;
    try {
      bytes = new Uint8Array(await response.arrayBuffer());
    } catch (cause) {
      throw this.#brokenOff(method, url, cause);
    }
    // The end of a connection that has no other sign of the answer's end.
    if (
      response.ok &&
      isJson(response) &&
      !/(?:[}\]]|^null)\s*$/.test(Buffer.from(bytes.subarray(-8)).toString("latin1"))
    )
      throw this.#brokenOff(method, url, CUT);
    return { status, headers, bytes };
  }

  #brokenOff(method: string, url: string, cause: unknown): NoAnswer {
    return noAnswer({ method, url, timeoutMs: this.#connection.timeoutMs, isBegun: true }, cause);
  }
}

/** Ends a stream after a long silence. */
class Silence {
  readonly #controller = new AbortController();
  #timer: Timer | undefined;

  constructor(ms: number) {
    this.begin(ms);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  begin(ms: number): void {
    this.#timer = setTimeout(() => this.#controller.abort(new DOMException("Nothing came", "TimeoutError")), ms);
  }

  end(): void {
    clearTimeout(this.#timer);
  }
}

/** Whether an answer of success comes from an agent: the page of a proxy has status 200, too. */
function isOfAgent(response: Response): boolean {
  return response.headers.has("x-konsul-index") || isJson(response);
}

function isJson({ headers }: Response): boolean {
  return headers.get("content-type")?.startsWith("application/json") === true;
}

/** A later attempt may succeed: the cluster has no leader, or this address asked too often. */
export function isPassing({ status }: { readonly status: number }): boolean {
  return status >= 500 || status === 429;
}

/** The server is older than a parameter of the request, and has done nothing. */
export function isUnknownParameter({ status, bytes }: Answer): boolean {
  return status === 400 && String(toRecord(bytes)["message"]).includes("is no parameter of this route");
}

export function failure(answer: Answer): CommandFailed {
  const { message, error } = toRecord(answer.bytes);
  if (typeof message !== "string") return new CommandFailed(`The agent answered with status ${answer.status}`);
  const code = typeof error === "string" ? ` (${error})` : "";
  const hint = answer.status === 401 || answer.status === 403 ? ". A token is named by --token or KONSUL_TOKEN" : "";
  return new CommandFailed(`${message}${code}${hint}`);
}

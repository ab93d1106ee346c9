import { isObject, parseExact } from "../../base/index.ts";
import { ConnectionError, isTransientStatus } from "../../client/index.ts";
import { warnIfPending } from "../agent-api/client.ts";
import { demandsCertificate } from "../agent-api/client-certificate.ts";
import { bypassProxyForLoopback, proxyAdvice } from "../agent-api/proxy.ts";
import { RenewedTls } from "../agent-api/renewed-tls.ts";
import { shortReason } from "../agent-api/unreachable.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import { DEFAULT_ADDRESS, targetOf, type Target, type TargetFlags } from "./target.ts";

export interface RequestOptions {
  readonly method?: "GET" | "PUT" | "POST" | "DELETE";
  readonly body?: string | Uint8Array | Blob;
  /** A list repeats the parameter. */
  readonly query?: Readonly<Record<string, string | readonly string[]>>;
  /** Statuses besides 2xx that are not errors. Their body is ignored. */
  readonly expected?: readonly number[];
  /** Timeout of the whole response. */
  readonly timeoutMs?: number;
}

/** A complete response. */
export interface ConsulResponse {
  readonly status: number;
  readonly headers: Headers;
  /** Undefined: the body was empty. Flags beyond 2^53 are strings of digits. */
  readonly value: unknown;
}

interface Outgoing {
  /** The header that carries the token in this API. */
  readonly tokenHeader: string;
  readonly init: Omit<RequestInit, "headers"> & { readonly headers?: Readonly<Record<string, string>> };
  readonly timeoutMs?: number | undefined;
}

const SHOWN = 200;

/**
 * A client of Consul's API, on Consul or Konsul. An agent's responses are JSON or empty. Anything else comes from
 * another program, such as a proxy's error page, and means that nothing was done.
 */
export class ConsulClient {
  /** The address, for messages. */
  readonly base: string;
  readonly #origin: string;
  readonly #socket: string | undefined;
  readonly #target: Target;
  readonly #tls: RenewedTls;

  /** @throws CommandFailed, UsageError */
  constructor(target: TargetFlags | Target) {
    bypassProxyForLoopback();
    this.#target = "address" in target ? target : targetOf(target);
    const { address, tls } = this.#target;
    this.#tls = tls instanceof RenewedTls ? tls : new RenewedTls(() => tls);
    this.#socket = address.startsWith("unix://") ? address.slice("unix://".length) : undefined;
    this.base = address.replace(/\/+$/, "");
    this.#origin = this.#socket === undefined ? this.base : "http://localhost";
  }

  /** @throws Unreachable if a later attempt may succeed, else CommandFailed */
  async request(path: string, options: RequestOptions = {}): Promise<ConsulResponse> {
    const { status, headers, text } = await this.#readBody(await this.#fetch(path, options));
    warnIfPending({ status, headers });
    // Any server can return 404. An agent's has an index.
    const isOfAgent = status !== 404 || headers.has("x-consul-index");
    if (isOfAgent && options.expected?.includes(status) === true) return { status, headers, value: undefined };
    if (status < 200 || status >= 300) throw statusError(status, text);
    return { status, headers, value: text.trim() === "" ? undefined : this.#parsed(text) };
  }

  /** A request whose response must have a body. @throws Unreachable, CommandFailed */
  async json<T>(path: string, options?: RequestOptions): Promise<T> {
    return requireBody((await this.request(path, options)).value);
  }

  /** A write whose response is empty or `true`. @throws Unreachable, CommandFailed */
  async done(path: string, options: RequestOptions = {}): Promise<Headers> {
    const { value, headers } = await this.request(path, { method: "PUT", ...options });
    if (value === undefined || value === true) return headers;
    throw new CommandFailed(`The write was not applied: the agent returned ${JSON.stringify(value).slice(0, SHOWN)}`);
  }

  /** A streamed response, which the caller must verify. @throws Unreachable, CommandFailed */
  async download(path: string, options: RequestOptions = {}): Promise<Response> {
    const response = await this.#fetch(path, options);
    const isPage = response.headers.get("content-type")?.startsWith("text/html") === true;
    if (response.ok && !isPage) return response;
    const { status, text } = await this.#readBody(response);
    throw isPage ? this.#notAnAgent(text) : statusError(status, text);
  }

  /** A call of etcd's API, which an agent with `etcd.port` serves too. It must be safe to repeat. @throws Unreachable */
  async postToEtcdApi(path: string, body: string): Promise<{ readonly status: number; readonly text: string }> {
    const init = { method: "POST", body };
    return this.#readBody(await this.#send(`/v3/${path}`, { tokenHeader: "Authorization", init }));
  }

  /** An object of Konsul's own API. Undefined: it cannot be read, as from Consul. */
  async readNative(path: string): Promise<Readonly<Record<string, unknown>> | undefined> {
    const { query } = this.#target;
    const search = new URLSearchParams({
      consistent: "true",
      ...(query["dc"] === undefined ? {} : { dc: query["dc"] }),
    });
    const request = { tokenHeader: "X-Konsul-Token", init: { method: "GET" } };
    const response = await this.#send(`${path}?${search.toString()}`, request).catch(() => undefined);
    const body: unknown = await response?.json().catch(() => undefined);
    return response?.status === 200 && isObject(body) ? body : undefined;
  }

  /** The token in use, which changes when a rejected one has a successor. */
  async secret(): Promise<string | undefined> {
    return this.#target.token?.secret(undefined);
  }

  async demandsCertificate(): Promise<boolean> {
    return demandsCertificate(`${this.#origin}/v1/status/peers`, this.#tls.options);
  }

  async #readBody(response: Response): Promise<{ status: number; headers: Headers; text: string }> {
    try {
      return { status: response.status, headers: response.headers, text: await response.text() };
    } catch (cause) {
      throw new Unreachable(`The response from ${this.base} was interrupted: ${shortReason(cause)}`);
    }
  }

  #parsed(text: string): unknown {
    try {
      return parseExact(text);
    } catch {
      throw this.#notAnAgent(text);
    }
  }

  #notAnAgent(text: string): CommandFailed {
    const shown = text.trim().slice(0, SHOWN);
    return new CommandFailed(`${this.base} is not a Consul or Konsul agent, or its response is truncated: ${shown}`);
  }

  async #fetch(path: string, { method = "GET", body, query = {}, timeoutMs }: RequestOptions): Promise<Response> {
    if (!hasNoDotSegments(path))
      throw new CommandFailed(`Cannot request ${path}: a URL path cannot contain the segments "." and ".."`);
    const pairs = Object.entries({ ...this.#target.query, ...query }).flatMap(([name, values]) =>
      [values].flat().map((value): [string, string] => [name, value]),
    );
    const text = new URLSearchParams(pairs).toString();
    const init = {
      method,
      headers: this.#target.headers,
      // The runtime retries a request when a kept-alive connection breaks. A retried check-and-set would conflict
      // with its own write.
      keepalive: method === "GET",
      ...(body === undefined ? {} : { body }),
    };
    return this.#send(`/v1/${path}${text === "" ? "" : `?${text}`}`, {
      tokenHeader: "X-Consul-Token",
      init,
      timeoutMs,
    });
  }

  /** Repeats a request whose token is invalid and has a successor. Such a request has changed nothing. */
  async #send(target: string, { tokenHeader, init, timeoutMs }: Outgoing): Promise<Response> {
    const { token } = this.#target;
    for (;;) {
      const secret = await token?.secret(undefined);
      const headers = { ...init.headers, ...(secret !== undefined && { [tokenHeader]: secret }) };
      const signal = timeoutMs === undefined ? null : AbortSignal.timeout(timeoutMs);
      const response = await this.#sendOnce(target, { ...init, headers, signal });
      if (token === undefined || (response.status !== 401 && response.status !== 403)) return response;
      const { status, text } = await this.#readBody(response);
      // Consul's API has one status for an invalid token and for a missing permission.
      if (status === 401 || text.includes("ACL not found")) token.onUnknown(secret);
      if ((await token.secret(undefined)) === secret) return new Response(text, response);
    }
  }

  async #sendOnce(target: string, init: RequestInit): Promise<Response> {
    try {
      const socket = this.#socket === undefined ? {} : { unix: this.#socket };
      return await this.#tls.fetch(`${this.#origin}${target}`, { ...init, ...socket });
    } catch (cause) {
      const hint = this.base.endsWith(DEFAULT_ADDRESS)
        ? ". If you started it with konsul agent: CONSUL_HTTP_ADDR=http://127.0.0.1:8888"
        : "";
      const isUnknown = init.method !== "GET" && new ConnectionError({ url: this.#origin, cause }).mayHaveArrived;
      const advice = isUnknown ? ". The write may or may not have happened" : hint;
      throw new Unreachable(
        `Cannot reach the agent at ${this.base}: ${shortReason(cause)}${advice}${proxyAdvice(this.#origin)}`,
      );
    }
  }
}

function statusError(status: number, text: string): CommandFailed {
  const response = { status, body: text.trim() };
  const message = `Unexpected response code: ${status} (${response.body})`;
  return isTransientStatus(status) ? new Unreachable(message, response) : new CommandFailed(message, response);
}

/** With a `.` or `..` segment, a URL would address another path, such as the root of all keys. */
export function hasNoDotSegments(path: string): boolean {
  return !path.split("/").some((part) => part === "." || part === "..");
}

/** A path keeps its slashes. */
export function keyPath(key: string): string {
  return `kv/${key.split("/").map(encodeURIComponent).join("/")}`;
}

/** Prefixes an error with the step that failed. @throws CommandFailed */
export async function withErrorContext<T>(step: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    throw cause instanceof CommandFailed ? new CommandFailed(`${step}: ${cause.message}`, cause.response) : cause;
  }
}

/** The body of a response, typed as the route defines it. @throws CommandFailed if it is empty */
export function requireBody<T>(value: unknown, isValid: (value: unknown) => value is T = isGiven): T {
  if (!isValid(value)) throw new CommandFailed("The agent's response was empty");
  return value;
}

/** `never` stands for every shape. */
function isGiven(value: unknown): value is never {
  return value !== undefined;
}

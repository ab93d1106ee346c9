import { parseExact } from "../../base/index.ts";
import { isTransientStatus } from "../../client/index.ts";
import { warnIfPending } from "../agent-api/client.ts";
import { bypassProxyForLoopback } from "../agent-api/proxy.ts";
import { shortReason } from "../agent-api/unreachable.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import { DEFAULT_ADDRESS, targetOf, type Target, type TargetFlags } from "./target.ts";

export interface RequestOptions {
  readonly method?: "GET" | "PUT" | "POST" | "DELETE";
  readonly body?: string | Uint8Array | Blob;
  /** A list repeats the parameter. */
  readonly query?: Readonly<Record<string, string | readonly string[]>>;
  /** Codes besides 2xx that are answers, too. Their text does not count. */
  readonly expected?: readonly number[];
  /** Longest wait for the whole answer. */
  readonly timeoutMs?: number;
}

/** A whole answer of an agent. */
export interface ConsulResponse {
  readonly status: number;
  readonly headers: Headers;
  /** Undefined: the answer was empty. Flags beyond 2^53 are strings of digits. */
  readonly value: unknown;
}

const SHOWN = 200;

/**
 * Talks to Consul's API, of whichever server. All answers of an agent are JSON or empty: anything else comes from
 * another program, such as the error page of a proxy, and nothing was done.
 */
export class ConsulClient {
  /** The address as people write it. */
  readonly base: string;
  readonly #origin: string;
  readonly #socket: string | undefined;
  readonly #target: Target;

  /** @throws CommandFailed, UsageError */
  constructor(target: TargetFlags | Target) {
    bypassProxyForLoopback();
    this.#target = "address" in target ? target : targetOf(target);
    const { address } = this.#target;
    this.#socket = address.startsWith("unix://") ? address.slice("unix://".length) : undefined;
    this.base = address.replace(/\/+$/, "");
    this.#origin = this.#socket === undefined ? this.base : "http://localhost";
  }

  /** @throws Unreachable if a later attempt may succeed, else CommandFailed */
  async request(path: string, options: RequestOptions = {}): Promise<ConsulResponse> {
    const { status, headers, text } = await this.#whole(await this.#fetch(path, options));
    // Any program says 404; that of an agent has an index.
    const isOfAgent = status !== 404 || headers.has("x-consul-index");
    if (isOfAgent && options.expected?.includes(status) === true) return { status, headers, value: undefined };
    if (status < 200 || status >= 300) throw refusal(status, text);
    return { status, headers, value: text.trim() === "" ? undefined : this.#parsed(text) };
  }

  /** An answer with content. @throws Unreachable, CommandFailed */
  async json<T>(path: string, options?: RequestOptions): Promise<T> {
    return requireBody((await this.request(path, options)).value);
  }

  /** A change that is answered by nothing, or by `true`. @throws Unreachable, CommandFailed */
  async done(path: string, options: RequestOptions = {}): Promise<Headers> {
    const { value, headers } = await this.request(path, { method: "PUT", ...options });
    warnIfPending(headers);
    if (value === undefined || value === true) return headers;
    throw new CommandFailed(`It was not done: the agent answered ${JSON.stringify(value).slice(0, SHOWN)}`);
  }

  /** An answer of bytes, as they come. Its reader must check them. @throws Unreachable, CommandFailed */
  async download(path: string, options: RequestOptions = {}): Promise<Response> {
    const answer = await this.#fetch(path, options);
    const isPage = answer.headers.get("content-type")?.startsWith("text/html") === true;
    if (answer.ok && !isPage) return answer;
    const { status, text } = await this.#whole(answer);
    throw isPage ? this.#foreign(text) : refusal(status, text);
  }

  async #whole(answer: Response): Promise<{ status: number; headers: Headers; text: string }> {
    try {
      return { status: answer.status, headers: answer.headers, text: await answer.text() };
    } catch (cause) {
      throw new Unreachable(`The answer of ${this.base} broke off: ${shortReason(cause)}`);
    }
  }

  #parsed(text: string): unknown {
    try {
      return parseExact(text);
    } catch {
      throw this.#foreign(text);
    }
  }

  #foreign(text: string): CommandFailed {
    const shown = text.trim().slice(0, SHOWN);
    return new CommandFailed(
      `What answers at ${this.base} is no Consul or Konsul agent, or the answer is cut: ${shown}`,
    );
  }

  async #fetch(path: string, { method = "GET", body, query = {}, timeoutMs }: RequestOptions): Promise<Response> {
    if (!hasNoDotSegments(path))
      throw new CommandFailed(`No request can name ${path}: "." and ".." are folders in a path`);
    const pairs = Object.entries({ ...this.#target.query, ...query }).flatMap(([name, values]) =>
      [values].flat().map((value): [string, string] => [name, value]),
    );
    const text = new URLSearchParams(pairs).toString();
    try {
      return await fetch(`${this.#origin}/v1/${path}${text === "" ? "" : `?${text}`}`, {
        method,
        headers: this.#target.headers,
        tls: this.#target.tls,
        // The runtime repeats a request when a kept connection breaks. A repeated compare-and-set would find its own
        // write.
        keepalive: method === "GET",
        ...(this.#socket === undefined ? {} : { unix: this.#socket }),
        ...(body === undefined ? {} : { body }),
        ...(timeoutMs === undefined ? {} : { signal: AbortSignal.timeout(timeoutMs) }),
      });
    } catch (cause) {
      const hint = this.base.endsWith(DEFAULT_ADDRESS)
        ? ". If you started it with konsul agent: CONSUL_HTTP_ADDR=http://127.0.0.1:8888"
        : "";
      throw new Unreachable(`Cannot reach the agent at ${this.base}: ${shortReason(cause)}${hint}`);
    }
  }
}

function refusal(status: number, text: string): CommandFailed {
  const message = `Unexpected response code: ${status} (${text.trim()})`;
  return isTransientStatus(status) ? new Unreachable(message) : new CommandFailed(message);
}

/**
 * Whether a request names this path. With `.` or `..` as a part it would name another one, such as the folder of all
 * keys.
 */
export function hasNoDotSegments(path: string): boolean {
  return !path.split("/").some((part) => part === "." || part === "..");
}

/** A path keeps its slashes. */
export function keyPath(key: string): string {
  return `kv/${key.split("/").map(encodeURIComponent).join("/")}`;
}

/** Says what failed, where a command does several things. @throws CommandFailed */
export async function withErrorContext<T>(deed: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    throw cause instanceof CommandFailed ? new CommandFailed(`${deed}: ${cause.message}`) : cause;
  }
}

/** The value of an answer in the shape that the route has. @throws CommandFailed if there is none */
export function requireBody<T>(value: unknown, isAnswer: (value: unknown) => value is T = isGiven): T {
  if (!isAnswer(value)) throw new CommandFailed("The agent gave no answer");
  return value;
}

/** `never` stands for every shape. */
function isGiven(value: unknown): value is never {
  return value !== undefined;
}

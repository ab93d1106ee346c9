import { shellWord } from "../../base/index.ts";
import {
  asDeclared,
  ConnectionError,
  errorOf,
  ForeignResponseError,
  isTransient,
  isTransientStatus,
  KonsulError,
  mayBeApplied,
  Transport,
  type AgentRequest,
  type Credentials,
  type Reply,
} from "../../client/index.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { connectionOf, type Connection } from "./connection.ts";
import { toRecord } from "./json-record.ts";
import { addressOf, CLUSTER_PROBE, LoginSender } from "./login-sender.ts";
import { bypassProxyForLoopback } from "./proxy.ts";
import type { RenewedToken } from "./renewed-token.ts";
import type { ResponseOf } from "./response-of.ts";
import { clusterOf } from "./saved-logins.ts";
import { staleAdvice } from "./stale-advice.ts";
import { noResponse } from "./unreachable.ts";

/** The request was not applied, and another attempt or agent is likely to succeed. */
const RETRIED: ReadonlySet<string> = new Set(["no_leader", "overloaded", "shutting_down", "untrusted_node"]);
/** A longer wait is explained. Most elections are over before. */
const SILENT_MS = 900;

type Body = Readonly<Record<string, unknown>>;

declare const SUCCESS: unique symbol;

/** `Success` is the JSON body if the request has succeeded. Only the compiler sees that field. */
export type ApiResponse<Success = unknown> = Pick<Reply, "status" | "headers" | "bytes"> & {
  readonly [SUCCESS]?: Success;
};

interface LoginInUse {
  readonly address: string;
  readonly secret: string;
  /** This secret, and later those of its successors. */
  readonly credentials: Credentials;
}

/**
 * The client of `src/client`, as commands use it: it is configured by the common flags, its errors are messages that
 * name a remedy, and it gives up at once if no agent is reachable. Bytes and text are sent unchanged, and any other
 * body as JSON. Every method throws CommandFailed.
 */
export class Client {
  /** For watches, lists and locks. Its errors go through `toCommandError`. */
  readonly transport: Transport;
  /** A command that runs until it is stopped sets it, and then logs the retries of all requests itself. */
  onRetry: ((failure: CommandFailed) => void) | undefined;
  readonly #connection: Connection;
  readonly #logins: LoginSender | undefined;

  /** A connection and its logins come only from `in`. */
  constructor(source: ParsedArgs | Connection, logins?: LoginSender) {
    bypassProxyForLoopback();
    this.#connection = "addresses" in source ? source : connectionOf(source);
    const { addresses, token, datacenter, timeoutMs, tls } = this.#connection;
    const send = async (url: string, init: RequestInit): Promise<Response> =>
      tls.fetch(url, { ...init, keepalive: false });
    this.#logins = token === undefined ? (logins ?? LoginSender.at(addresses, send)) : undefined;
    this.transport = new Transport({
      addresses,
      token: undefined,
      credentials: this.#token,
      datacenter,
      timeoutMs,
      attemptMs: timeoutMs,
      fetch: async (url, init) => this.#logins?.send(url, init) ?? send(url, init),
    });
  }

  /**
   * A client of this datacenter, through the same agents. Undefined: that of this client. It reads no file, and shares
   * this client's credentials, unless it gets a token of its own.
   */
  in(datacenter: string | undefined, token = this.#connection.token): Client {
    if (datacenter === undefined) return this;
    return new Client({ ...this.#connection, datacenter, token }, this.#logins);
  }

  /** Lets a denial replace the token too, and not only a rejection as invalid. */
  replaceTokenWhenDenied(): void {
    if (this.#token !== undefined) this.#token.isReplacedWhenDenied = true;
  }

  /** How often a rejected token has been replaced, from its file or by a new login. */
  get tokenChangeCount(): number {
    return this.#token?.changeCount ?? 0;
  }

  get addresses(): readonly string[] {
    return this.#connection.addresses;
  }

  /** A flag or variable gives a token, or with an empty value says to send none. */
  get givenToken(): string | undefined {
    return this.#connection.token?.current;
  }

  /** The saved login that requests to the first reachable agent carry. */
  async savedLogin(): Promise<LoginInUse | undefined> {
    if (this.#logins === undefined) return undefined;
    const reply = await this.#send({ path: CLUSTER_PROBE, shouldRetry: this.retryPolicy() });
    if (isTransientStatus(reply.status)) throw failure(reply);
    const address = addressOf(reply.url, this.addresses);
    const cluster = clusterOf(reply.headers);
    const login = this.#logins.loginAt(address, cluster);
    return login && { address, secret: login.secret, credentials: this.#logins.credentialsAt(address, cluster) };
  }

  /** Longest wait for a response. */
  get timeoutMs(): number {
    return this.#connection.timeoutMs;
  }

  /** The response of the first agent that is reachable, whatever its status. */
  async attempt<M extends string, P extends string>(
    method: M,
    path: P,
    body?: unknown,
  ): Promise<ApiResponse<ResponseOf<M, P>>> {
    let left = this.#connection.addresses.length;
    const shouldRetry = (error: KonsulError): boolean => isOfOneAgent(error) && (left -= 1) > 0;
    return this.#send({ method, path, body: encoded(body), shouldRetry });
  }

  /** Like `attempt`, but retries while the cluster has no leader, until the timeout. */
  async request<M extends string, P extends string>(
    method: M,
    path: P,
    body?: unknown,
  ): Promise<ApiResponse<ResponseOf<M, P>>> {
    return this.#send({ method, path, body: encoded(body), shouldRetry: this.retryPolicy() });
  }

  /** Like `request`, with an idempotency key, so that it also retries after an unknown outcome. */
  async write(method: string, path: string, body?: unknown): Promise<ApiResponse> {
    return this.#send({ method, path, body: encoded(body), retry: "with-key", shouldRetry: this.retryPolicy(true) });
  }

  /** The successful response of `request`. */
  async json<M extends string, P extends string>(method: M, path: P, body?: unknown): Promise<ResponseOf<M, P>> {
    return asDeclared(bodyOf(await this.request(method, path, body)));
  }

  /** One attempt to read what only adds to a command's output. Undefined: it failed, or took longer than `attemptMs`. */
  async tryGet<P extends string>(path: P, attemptMs: number): Promise<ResponseOf<"GET", P> | undefined> {
    const reply = await this.transport.request({ path, attemptMs, shouldRetry: () => false }).catch(() => undefined);
    return reply?.status === 200 ? jsonOf(reply) : undefined;
  }

  /** The successful response of `write`. */
  async change<M extends string, P extends string>(method: M, path: P, body?: unknown): Promise<ResponseOf<M, P>> {
    return asDeclared(bodyOf(await this.write(method, path, body)));
  }

  /** A long response as it arrives, after the retries of `request`. `busyMs`: how long the agent works before. */
  download(path: string, busyMs = 0, headers: Readonly<Record<string, string>> = {}): AsyncGenerator<Uint8Array> {
    const request = { path, headers, attemptMs: busyMs + this.timeoutMs, shouldRetry: this.retryPolicy() };
    return withCommandErrors(this.transport.stream(request, this.timeoutMs));
  }

  /** Sends a long body, without a time limit. */
  async upload(method: string, path: string, body: Blob): Promise<Body> {
    return bodyOf(await this.#send({ method, path, body, attemptMs: Infinity, shouldRetry: () => false }));
  }

  /** Which failures of one request are retried. */
  retryPolicy(hasKey = false): (error: KonsulError) => boolean {
    let explainAt = performance.now() + SILENT_MS;
    return (error) => {
      if (isOfOneAgent(error)) return this.#connection.addresses.length > 1;
      if (!RETRIED.has(error.code) && !(hasKey && error.status === 504)) return false;
      if (this.onRetry !== undefined) this.onRetry(toCommandError(error));
      else if (performance.now() >= explainAt) {
        explainAt = Infinity;
        say.info(`Retrying: ${error.message}`);
      }
      return true;
    };
  }

  async #send(request: AgentRequest): Promise<Reply> {
    // An agent closes connections that have no request in flight when it renews its certificate.
    let resets = 0;
    const shouldRetry = (error: KonsulError): boolean =>
      request.shouldRetry?.(error) !== false || (isReset(error) && (resets += 1) === 1);
    try {
      const reply = await this.transport.request({ ...request, shouldRetry });
      warnIfPending(reply);
      return reply;
    } catch (cause) {
      throw toCommandError(cause, request.method);
    }
  }

  get #token(): RenewedToken | undefined {
    return this.#connection.token ?? this.#logins?.token;
  }
}

/** The command's failure for an error of `src/client`. Any other error is returned as it is. */
export function toCommandError(cause: KonsulError, method?: string): CommandFailed;
export function toCommandError(cause: unknown, method?: string): unknown;
export function toCommandError(cause: unknown, method = "GET"): unknown {
  if (cause instanceof ConnectionError) return noResponse(cause, method);
  if (cause instanceof ForeignResponseError && isTransient(cause)) {
    const isUnknown = method !== "GET" && mayBeApplied(cause);
    return new Unreachable(`${cause.message}${isUnknown ? ". The write may or may not have happened" : ""}`);
  }
  if (!(cause instanceof KonsulError)) return cause;
  const { code, message, status, details } = cause;
  if ("text" in details && !(cause instanceof ForeignResponseError))
    return new CommandFailed(`The agent responded with status ${status}`);
  if (code === "invalid_response") return new CommandFailed(message);
  return new CommandFailed(
    `${message} (${code})${staleAdvice(code)}${tokenHint(cause)}${code === "permission_denied" ? `${slashHint(details)}${explainHint(details)}` : ""}`,
  );
}

/** A token for `web/` is denied the prefix `web`, and the remedy for that is a slash, not a wider rule. */
function slashHint({ missing, missing_prefix: prefix }: Body): string {
  if (typeof missing !== "string" || !missing.startsWith("kv:") || typeof prefix !== "string") return "";
  return prefix === "" || prefix.endsWith("/")
    ? ""
    : `. If you mean the keys below ${JSON.stringify(`${prefix}/`)}, end the prefix with /`;
}

/** Only for a key or a service: there the cause is often not a missing rule, but one that overrides it. */
function explainHint({ missing, missing_name: name, missing_prefix: prefix }: Body): string {
  const asked = name ?? prefix;
  if (typeof missing !== "string" || typeof asked !== "string") return "";
  const words = [missing, ...(name === undefined ? ["--prefix"] : []), ...(asked.startsWith("-") ? ["--"] : []), asked];
  return `. To see why it is denied, run konsul acl explain ${words.map(shellWord).join(" ")}`;
}

function tokenHint({ status, details }: KonsulError): string {
  // A rejected login has a reason, and no token would help it.
  if ("reason" in details) return "";
  if (status === 403) return ". Pass a token that has the permission, with --token or KONSUL_TOKEN";
  return status === 401 ? ". Pass a token with --token or KONSUL_TOKEN, or run konsul login" : "";
}

/** The items of a generator of `src/client`, with its errors converted by `toCommandError`. */
export async function* withCommandErrors<Item>(items: AsyncIterable<Item>): AsyncGenerator<Item> {
  try {
    yield* items;
  } catch (cause) {
    throw toCommandError(cause);
  }
}

/** The body of a response whose status the caller has checked. */
export function jsonOf<Success>({ bytes }: ApiResponse<Success>): Success {
  return asDeclared(toRecord(bytes));
}

export function failure(response: ApiResponse): CommandFailed {
  return toCommandError(errorOf(response));
}

function isOfOneAgent(error: KonsulError): boolean {
  return error instanceof ConnectionError ? error.failure.probed === undefined : error instanceof ForeignResponseError;
}

/** The connection was closed before a response began. */
function isReset(error: KonsulError): boolean {
  return error instanceof ConnectionError && error.systemCode === "ECONNRESET" && error.failure.hasBegun !== true;
}

function encoded(body: unknown): AgentRequest["body"] {
  return body === undefined || body instanceof Uint8Array || typeof body === "string" ? body : JSON.stringify(body);
}

function bodyOf(response: ApiResponse): Body {
  if (response.status >= 300) throw failure(response);
  return toRecord(response.bytes);
}

/** A client agent accepts changes to its services even while the cluster cannot. */
export function isPending({ status, headers }: Pick<ApiResponse, "status" | "headers">): boolean {
  return status < 300 && headers.get("x-konsul-pending") === "true";
}

/** Both clients call this for every response, so that no command can miss it. */
export function warnIfPending(response: Pick<ApiResponse, "status" | "headers">): void {
  if (!isPending(response)) return;
  say.warn(
    "Only the local agent has this change so far, so it is not in effect yet. The agent will sync it to the cluster later: see konsul cluster status",
  );
}

import { parseAddresses } from "./addresses.ts";
import {
  checkFunction,
  checkList,
  checkName,
  checkOptions,
  checkText,
  toMs,
  type Duration,
  type ReadOptions,
} from "./arguments.ts";
import { Context } from "./context.ts";
import { isLasting } from "./failures.ts";
import { KeyValueStore } from "./kv.ts";
import { checkLogin, type LoginOptions } from "./login.ts";
import { variable } from "./runtime.ts";
import { Services } from "./services.ts";
import { toSecret, type TokenSource } from "./token.ts";
import { lead, withLock, type HeldLock, type LeadOptions, type LockOptions } from "./with-lock.ts";

export interface KonsulOptions {
  /**
   * Agents of one cluster, as URLs or HOST:PORT. The client uses the first that responds, until that one fails.
   * Default: the comma-separated list in `KONSUL_HTTP_ADDR`, or `http://127.0.0.1:8888`.
   * HOST:PORT means HTTPS if `KONSUL_CA_CERT` is set, and HTTP otherwise.
   */
  readonly addresses?: readonly string[] | undefined;
  /**
   * The secret of an ACL token, or a function that returns the current one. It is called for each request, so it should
   * be fast. Default: `KONSUL_TOKEN`.
   */
  readonly token?: TokenSource | undefined;
  /**
   * Instead of `token`: logs in with a JWT at the first request, again before the token expires or when it is gone, and
   * logs out in `close`.
   */
  readonly login?: LoginOptions | undefined;
  /**
   * A linked datacenter, to which the agents forward all calls. A write with an unknown outcome is then not retried, and
   * `services.register` fails.
   */
  readonly datacenter?: string | undefined;
  /**
   * How long a call is retried. One attempt may take half of it, and the last one may end after it: pass
   * `AbortSignal.timeout()` for a hard limit. Default: 10 s.
   */
  readonly timeout?: Duration | undefined;
  /**
   * Is told of failures in the background, which the client retries: of watches, heartbeats and elections. It gets the
   * first of each series, and the first that will not pass by itself, such as a denied token, an untrusted certificate
   * or a proxy's own page. Default: `console.warn` for the latter.
   */
  readonly onError?: ((error: Error) => void) | undefined;
  /** Replaces the global `fetch`, for example to add a client certificate or tracing. */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
}

/**
 * A client for one Konsul cluster. Create one and share it. Calls fail over between the addresses and retry with
 * backoff; a retried write is applied only once. They reject with a `KonsulError`, or with a `TypeError` for an invalid
 * argument.
 */
export class Konsul implements AsyncDisposable {
  readonly kv: KeyValueStore;
  readonly services: Services;
  readonly #context: Context;

  /** Sends no request. */
  constructor(options: KonsulOptions = {}) {
    checkOptions(options, ["addresses", "token", "login", "datacenter", "timeout", "onError", "fetch"]);
    const { timeout = "10s", onError = warnIfLasting } = options;
    const send = options.fetch ?? (async (url, init) => fetch(url, init));
    checkFunction("onError", onError);
    checkFunction("fetch", send);
    const timeoutMs = toMs("timeout", timeout, 1);
    const datacenter = options.datacenter === undefined ? undefined : checkName("datacenter", options.datacenter);
    const connection = { addresses: addressesOf(options), token: tokenOf(options), datacenter, fetch: send };
    // The handler's own exception surfaces as uncaught, and cannot end a heartbeat or a watch.
    const report = (error: Error): void => queueMicrotask(() => onError(error));
    const login = options.login === undefined ? undefined : checkLogin(options.login);
    this.#context = new Context({ ...connection, timeoutMs, attemptMs: Math.ceil(timeoutMs / 2) }, report, login);
    this.kv = new KeyValueStore(this.#context);
    this.services = new Services(this.#context);
  }

  /**
   * Waits for the lock on a key, runs `work`, and releases the lock when `work` has ended. Returns its result.
   *
   * `work` must stop when its signal aborts. That happens before another holder can get the lock, unless somebody
   * deletes the key. The call then rejects with a `LockLostError`, even if `work` returns normally. Locks are not
   * reentrant, and waiters of different clients are not served in order.
   */
  async withLock<Result>(
    key: string,
    options: LockOptions,
    work: (lock: HeldLock) => Result | Promise<Result>,
  ): Promise<Result> {
    return withLock(this.#context, key, options, work);
  }

  /**
   * Takes part in a leader election, and runs `work` whenever this process becomes the leader. It is
   * {@link Konsul.withLock}, repeated after each loss of the lock.
   *
   * Resolves, after resigning, when the signal in `options` aborts, the client closes, or `work` returns while it is
   * still the leader. Rejects if `work` throws before its signal has aborted.
   */
  async lead(key: string, options: LeadOptions, work: (lock: HeldLock) => unknown): Promise<void> {
    return lead(this.#context, key, options, work);
  }

  /** The `value` of the current leader of an election, or of the holder of a lock. Undefined if there is none. */
  async leader(key: string, options: ReadOptions = {}): Promise<string | undefined> {
    const entry = await this.kv.get(key, options);
    return entry?.session === undefined ? undefined : entry.value;
  }

  /**
   * Ends all watches and elections, deregisters all instances, and aborts the work under each lock and then releases
   * it. After at most `timeout`, it leaves the rest to the TTLs, and logs out for at most half of that. Pending and later calls fail with the code `closed`,
   * and nothing keeps the process alive.
   */
  async close(): Promise<void> {
    return this.#context.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function addressesOf({ addresses }: KonsulOptions): readonly string[] {
  if (addresses === undefined) return parse(variable("KONSUL_HTTP_ADDR") ?? "", "KONSUL_HTTP_ADDR");
  checkList("addresses", addresses);
  if (addresses.length === 0) throw new TypeError("addresses must not be empty");
  return addresses.flatMap((one) => parse(checkName("An address", checkText("An address", one).trim()), "An address"));
}

/** Runtimes differ in what they do with credentials in a URL, and some print them in errors. */
function parse(list: string, source: string): readonly string[] {
  if (list.includes("@")) throw new TypeError(`${source} must not contain credentials: use the option token`);
  // Whoever names a CA expects TLS, and the token must not travel in clear text.
  return parseAddresses(list, source, (variable("KONSUL_CA_CERT") ?? "") === "" ? "http" : "https");
}

function tokenOf({ token, login }: KonsulOptions): TokenSource | undefined {
  if (login !== undefined && token !== undefined) throw new TypeError("options must have either token or login");
  if (login !== undefined) return undefined;
  if (typeof token === "function") return token;
  return toSecret(token === undefined ? "KONSUL_TOKEN" : "token", token ?? variable("KONSUL_TOKEN"));
}

function warnIfLasting(error: Error): void {
  // oxlint-disable-next-line no-console
  if (isLasting(error)) console.warn(`konsul-client: ${String(error)}`);
}

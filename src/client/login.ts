import { checkName, checkObject, checkOptions, checkText } from "./arguments.ts";
import { isTransient, KonsulError, toError } from "./errors.ts";
import { Failures } from "./failures.ts";
import { msSince, now, type Instant } from "./instant.ts";
import { backoffMs, Scope, sleep } from "./scope.ts";
import { LoginError, secretOf, toSecret, type Credentials } from "./token.ts";
import type { AgentRequest, Transport } from "./transport.ts";

/** Parts of a token's lifetime: from the first it is replaced in the background, and from the second no longer sent. */
const RENEW_AT = 2 / 3;
const USABLE_UNTIL = 0.95;

export interface LoginOptions {
  /** The name of an auth method of type `jwt` or `kubernetes`. */
  readonly method: string;
  /** The workload's JWT, or a function that returns the current one. It is called for each login. */
  readonly jwt: string | (() => string | Promise<string>);
  /** Is added to the description of each token. */
  readonly meta?: Readonly<Record<string, string>> | undefined;
}

interface Issued {
  readonly secret: string;
  readonly created_at: string;
  readonly expires_at: string | null;
}

interface Token {
  readonly secret: string;
  /** When its login was sent. */
  readonly since: Instant;
  readonly lifetimeMs: number;
  renewAfterMs: number;
}

/**
 * The tokens of a client that logs in. Requests drive it, so an idle client has no timer and causes no logins. A token
 * that was replaced stays until it expires: retries of a write need it for their idempotency key.
 */
export class Login implements Credentials {
  readonly #options: LoginOptions;
  readonly #transport: () => Transport;
  readonly #failures: Failures<Error>;
  /** Those that may still exist, for the logout. */
  #tokens: Token[] = [];
  #current: Token | undefined;
  #pending: Promise<void> | undefined;
  /** Requests get the last failure until its backoff has passed. */
  #failure: { readonly error: LoginError; readonly until: number } | undefined;
  #isClosed = false;

  constructor(options: LoginOptions, transport: () => Transport, onError: (error: Error) => void) {
    this.#options = options;
    this.#transport = transport;
    // Without a token, the waiting requests report the failure.
    this.#failures = new Failures((error) => this.#usable() !== undefined && !this.#isClosed && onError(error));
  }

  async secret(signal: AbortSignal | undefined): Promise<string | undefined> {
    this.#checkOpen();
    const token = this.#usable();
    if (token !== undefined && msSince(token.since) < token.renewAfterMs) return token.secret;
    if (performance.now() >= (this.#failure?.until ?? 0))
      this.#pending ??= this.#renew().finally(() => (this.#pending = undefined));
    if (token !== undefined) return token.secret;
    await settled(this.#pending, signal, Infinity);
    signal?.throwIfAborted();
    this.#checkOpen();
    if (this.#failure !== undefined) throw this.#failure.error;
    // The new token, even if its login was so slow that it seems to have expired.
    return this.#tokens.at(-1)?.secret;
  }

  onUnknown(secret: string | undefined): void {
    if (secret === this.#current?.secret) this.#current = undefined;
  }

  /** Deletes the tokens, also that of a login under way. Those that are left after `limitMs` stay until they expire. */
  async logOut(limitMs: number): Promise<void> {
    this.#isClosed = true;
    const transport = this.#transport();
    const work = async (): Promise<unknown> => {
      await this.#pending;
      const request = { method: "POST", path: "/acl/logout", retry: "always" } as const;
      return Promise.allSettled(this.#unexpired().map(async (own) => transport.request({ ...request, own })));
    };
    await settled(work(), undefined, limitMs);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new KonsulError("closed", "The client is closed");
  }

  #usable(): Token | undefined {
    const token = this.#current;
    return token !== undefined && msSince(token.since) < token.lifetimeMs * USABLE_UNTIL ? token : undefined;
  }

  /** The server counts a lifetime from a later point than this client, so these have a margin. */
  #unexpired(): Token[] {
    return this.#tokens.filter(({ since, lifetimeMs }) => msSince(since) < lifetimeMs * 2);
  }

  async #renew(): Promise<void> {
    try {
      const token = await this.#logIn();
      this.#tokens = [...this.#unexpired(), token];
      this.#current = token;
      this.#failure = undefined;
      this.#failures.reset();
    } catch (cause) {
      const error = toLoginError(this.#options.method, toError(cause));
      this.#failures.add(error);
      this.#failure = { error, until: performance.now() + backoffMs(this.#failures.count) };
      const token = this.#usable();
      // The attempts come closer as the token's end does.
      if (token !== undefined) token.renewAfterMs = (3 * msSince(token.since) + token.lifetimeMs) / 4;
    }
  }

  /** One attempt: the waiting requests retry. If its response is lost, its token stays unused until it expires. */
  async #logIn(): Promise<Token> {
    const transport = this.#transport();
    const { method, jwt, meta } = this.#options;
    const bearerToken = await secretOf(jwt, transport.options.signal, transport.options.attemptMs, "login.jwt");
    if (bearerToken === undefined) throw new KonsulError("unreachable", "The function login.jwt returned no JWT");
    const body = JSON.stringify({ auth_method: method, bearer_token: bearerToken, meta });
    const request: AgentRequest = { method: "POST", path: "/acl/login", body, retry: "always", timeoutMs: 0, own: {} };
    const since = now();
    const { secret, created_at: created, expires_at: expires } = await transport.json<Issued>(request);
    // Both times are the server's, so this host's clock may be wrong.
    const lifetimeMs = expires === null ? Infinity : Date.parse(expires) - Date.parse(created);
    return { secret, since, lifetimeMs, renewAfterMs: lifetimeMs * RENEW_AT };
  }
}

/** @throws TypeError */
export function checkLogin(login: LoginOptions): LoginOptions {
  checkOptions(login, ["method", "jwt", "meta"], "login");
  const { method, jwt, meta = {} } = login;
  checkName("login.method", method);
  if (typeof jwt !== "function") checkName("login.jwt", toSecret("login.jwt", jwt) ?? "");
  checkObject("login.meta", meta);
  for (const [name, value] of Object.entries(meta)) checkText(`login.meta.${name}`, value);
  return { method, jwt, meta: { ...meta } };
}

/** A rejection gets one code, so that no caller takes the login's `not_found` for that of a key or an instance. */
function toLoginError(method: string, cause: Error): LoginError {
  if (!(cause instanceof KonsulError)) return new LoginError("unreachable", method, cause);
  const { code, details } = cause;
  const lasting = code === "invalid_response" || code === "closed" ? code : "unauthenticated";
  return new LoginError(
    isTransient(cause) || details.reason === "method-changed" ? "unreachable" : lasting,
    method,
    cause,
  );
}

/** Waits for work that does not reject, but no longer than the signal and the limit allow. */
async function settled(
  work: Promise<unknown> | undefined,
  signal: AbortSignal | undefined,
  limitMs: number,
): Promise<void> {
  const patience = new Scope(signal);
  await Promise.race([work, sleep(limitMs, patience.signal)]);
  patience.abort();
}

import { isValidToken } from "./addresses.ts";
import { checkText } from "./arguments.ts";
import { KonsulError, toError, type ErrorCode } from "./errors.ts";
import { Scope, sleep } from "./scope.ts";

/** A secret, or a function that returns the current one. */
export type TokenSource = string | (() => string | undefined | Promise<string | undefined>);

/** A source of tokens that can replace one that is gone. */
export interface Credentials {
  /** How often one attempt is repeated with a new token. Default: once. */
  readonly replacementsMax?: number;
  /** @throws KonsulError, or the reason of the signal */
  secret(signal: AbortSignal | undefined): Promise<string | undefined>;
  /** An agent has said that this token was deleted or has expired. */
  onUnknown(secret: string | undefined): void;
  /** An agent has said that this token lacks a permission. */
  onDenied?(secret: string | undefined): void;
}

/** The function in an option failed, so no request was sent. It is retried, because the source of the token may recover. */
export class TokenError extends KonsulError {
  constructor(option: string, cause: unknown) {
    super("unreachable", `The function ${option} failed: ${toError(cause).message}`, { cause });
  }
}

/** The login failed, so the request that needed it was not sent. It has no status, which would count as that request's. */
export class LoginError extends KonsulError {
  constructor(code: ErrorCode, method: string, cause: Error) {
    const fields = cause instanceof KonsulError && { requestId: cause.requestId, details: cause.details };
    super(code, `Cannot log in with the auth method ${method}: ${cause.message}`, { ...fields, cause });
  }
}

/** Undefined: it is empty. A token that was read from a file ends with a line break. @throws TypeError */
export function toSecret(source: string, token: unknown): string | undefined {
  const secret = checkText(source, token ?? "").trim();
  if (!isValidToken(secret)) throw new TypeError(`${source} must consist of visible ASCII characters`);
  return secret === "" ? undefined : secret;
}

/** @throws TokenError, or the reason of the signal */
export async function secretOf(
  source: TokenSource | undefined,
  signal: AbortSignal | undefined,
  limitMs: number,
  option = "token",
): Promise<string | undefined> {
  if (typeof source !== "function") return source;
  const patience = new Scope(signal);
  const late = sleep(limitMs, patience.signal).then(() => Promise.reject(new Error(`no result within ${limitMs} ms`)));
  try {
    return toSecret("Its result", await Promise.race([late, (async () => source())()]));
  } catch (cause) {
    signal?.throwIfAborted();
    throw new TokenError(option, cause);
  } finally {
    patience.abort();
  }
}

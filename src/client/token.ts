import { isValidToken } from "./addresses.ts";
import { checkText } from "./arguments.ts";
import { KonsulError, toError } from "./errors.ts";
import { Scope, sleep } from "./scope.ts";

/** A secret, or a function that returns the current one. */
export type TokenSource = string | (() => string | undefined | Promise<string | undefined>);

/** The function `token` failed, so no request was sent. It is retried, because the source of the token may recover. */
export class TokenError extends KonsulError {
  constructor(cause: unknown) {
    super("unreachable", `The function token failed: ${toError(cause).message}`, { cause });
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
): Promise<string | undefined> {
  if (typeof source !== "function") return source;
  const patience = new Scope(signal);
  const late = sleep(limitMs, patience.signal).then(() => Promise.reject(new Error(`no result within ${limitMs} ms`)));
  try {
    return toSecret("Its result", await Promise.race([late, (async () => source())()]));
  } catch (cause) {
    signal?.throwIfAborted();
    throw new TokenError(cause);
  } finally {
    patience.abort();
  }
}

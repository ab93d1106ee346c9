import { ConnectionError, isTlsFailure } from "./connection-error.ts";
import { ForeignResponseError, isTransient, isTransientStatus, OutcomeUnknownError, toError } from "./errors.ts";
import { LoginError, TokenError } from "./token.ts";

/** The failures in a row of work that is retried. It reports the first, and the first that needs an operator. */
export class Failures<Failure extends Error> {
  readonly #onError: ((error: Failure) => void) | undefined;
  readonly #onFailure: ((error: Failure, count: number) => void) | undefined;
  #count = 0;
  #hasReportedLasting = false;

  constructor(onError: ((error: Failure) => void) | undefined, onFailure?: (error: Failure, count: number) => void) {
    this.#onError = onError;
    this.#onFailure = onFailure;
  }

  get count(): number {
    return this.#count;
  }

  add(error: Failure): void {
    const isNews = !this.#hasReportedLasting && isLasting(error);
    this.#count += 1;
    this.#hasReportedLasting ||= isNews;
    this.#onFailure?.(error, this.#count);
    if (isNews || this.#count === 1) this.#onError?.(error);
  }

  reset(): void {
    [this.#count, this.#hasReportedLasting] = [0, false];
  }
}

/** Whether a failure is unlikely to pass by itself, even if the client retries it. */
export function isLasting(error: Error): boolean {
  if (error instanceof TokenError) return true;
  if (error instanceof LoginError) return isLasting(toError(error.cause));
  if (error instanceof ConnectionError) return isTlsFailure(error.failure.cause);
  if (error instanceof ForeignResponseError) return !isTransientStatus(error.status ?? 0);
  return !(error instanceof OutcomeUnknownError) && !isTransient(error);
}

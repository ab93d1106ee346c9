import { Failure } from "../../app/index.ts";

/**
 * An error, which is answered in plain text. Clients compare these texts or their beginning, so nothing may be added
 * before or behind them.
 */
export class ConsulError extends Failure {
  override readonly name = "ConsulError";
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, text: string, headers: Readonly<Record<string, string>> = {}) {
    super(text);
    this.status = status;
    this.headers = headers;
  }
}

/** A parameter or a body that cannot be understood. */
export function badRequest(text: string): ConsulError {
  return new ConsulError(400, text);
}

/** Everything else that fails on the server; Go clients repeat reads that end so. */
export function serverError(text: string): ConsulError {
  return new ConsulError(500, text);
}

import { Failure } from "../../app/index.ts";

/**
 * An error that is returned as plain text. Clients match these messages or their prefix, so nothing may be prepended or
 * appended.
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

/** An invalid parameter or body. */
export function badRequest(text: string): ConsulError {
  return new ConsulError(400, text);
}

/** Any other failure. Go clients retry reads that get this status. */
export function serverError(text: string): ConsulError {
  return new ConsulError(500, text);
}

import type { ApiRequest } from "../../../app/index.ts";

/** The framing of two TLS records, one for the headers and one for the body. */
const FRAMING_BYTES = 64;
/** A body in TLS records of 1 KiB takes this factor more. */
const BODY_FACTOR = 1 + 1 / 32;

/** The requests that the runtime has passed on from one connection. Sizes are estimates, and rather too large. */
export interface Parsed {
  bytes: number;
  /** The part of `bytes` that may still be on its way: the last request's body. Infinity: its size is not declared. */
  lastBodyBytes: number;
  /** The round of the last request. */
  round: number;
}

/**
 * Adds up the requests of each connection. What a connection has received beyond them is pipelined behind a pending
 * request: the runtime buffers up to 512 KiB of that, and does not report it.
 */
export class RequestBytes {
  /** The connections are named by `keyOf`. */
  readonly #parsed = new Map<string, Parsed>();
  #round = 0;

  add(key: string, { method, url, headers }: Request): void {
    const bodyBytes = bodyBytesOf(headers);
    // The URL has a scheme and a host, in place of the protocol's version.
    let bytes = method.length + url.length + FRAMING_BYTES + bodyBytes;
    // oxlint-disable-next-line unicorn/no-array-for-each -- an iterator would sort the headers
    headers.forEach((value, name) => {
      bytes += name.length + value.length + ": \r\n".length;
    });
    const parsed = this.#parsed.get(key);
    if (parsed === undefined) {
      this.#parsed.set(key, { bytes, lastBodyBytes: bodyBytes, round: this.#round });
      return;
    }
    parsed.bytes += bytes;
    parsed.lastBodyBytes = bodyBytes;
    parsed.round = this.#round;
  }

  /** The requests since the last call for this connection, if there were any. */
  take(key: string): Parsed | undefined {
    const parsed = this.#parsed.get(key);
    this.#parsed.delete(key);
    return parsed;
  }

  /** Forgets what the last round did not take, as those connections are closed. */
  beginRound(): void {
    for (const [key, { round }] of this.#parsed) if (round < this.#round) this.#parsed.delete(key);
    this.#round += 1;
  }
}

function bodyBytesOf(headers: ApiRequest["headers"]): number {
  if (headers.has("transfer-encoding")) return Infinity;
  return Math.ceil(Number(headers.get("content-length")) * BODY_FACTOR);
}

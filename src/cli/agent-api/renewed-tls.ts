import { codeOf } from "../../base/index.ts";
import { ConnectionError, isTlsFailure } from "../../client/index.ts";
import { CommandFailed } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { CertificateRejected, fetchAs } from "./client-certificate.ts";

/**
 * The CA and the client certificate of a command, under the names `konsul` and `consul`. Their files are read again
 * after each failed handshake, so a half-written file is replaced at the next attempt.
 */
export class RenewedTls {
  readonly #read: () => Bun.TLSOptions;
  readonly #certificateSource: string | undefined;
  #options: Bun.TLSOptions;
  #reportedProblem: string | undefined;

  /** `certificateSource` names the file of the client certificate in messages. @throws what `read` throws */
  constructor(read: () => Bun.TLSOptions, certificateSource?: string) {
    this.#read = read;
    this.#certificateSource = certificateSource;
    this.#options = read();
  }

  get options(): Bun.TLSOptions {
    return this.#options;
  }

  /** With renewed files, it repeats a read, and a write that cannot have arrived. @throws as `fetchAs` */
  async fetch(url: string, init: BunFetchRequestInit): Promise<Response> {
    const used = this.#options;
    try {
      return await this.#fetchOnce(url, init);
    } catch (cause) {
      if (isOfHandshake(cause)) this.#reread();
      const isRepeatable = (init.method ?? "GET") === "GET" || !new ConnectionError({ url, cause }).mayHaveArrived;
      if (this.#options === used || !isRepeatable) throw cause;
      return this.#fetchOnce(url, init);
    }
  }

  async #fetchOnce(url: string, init: BunFetchRequestInit): Promise<Response> {
    const tls = this.#options;
    const source = this.#certificateSource;
    const certificate = source !== undefined && typeof tls.cert === "string" ? { pem: tls.cert, source } : undefined;
    return fetchAs(certificate, url, Object.keys(tls).length === 0 ? init : { ...init, tls });
  }

  #reread(): void {
    try {
      const found = this.#read();
      if ([found.ca, found.cert, found.key].flat().some(isTruncated))
        throw new CommandFailed("The file of a certificate or key is incomplete");
      this.#reportedProblem = undefined;
      if (Bun.deepEquals(found, this.#options)) return;
      if (!Bun.deepEquals(found.ca, this.#options.ca)) say.info("Using the new CA, as a TLS connection failed");
      if (found.cert !== this.#options.cert) say.info("Using the new client certificate, as a TLS connection failed");
      this.#options = found;
    } catch (cause) {
      if (!(cause instanceof CommandFailed)) throw cause;
      if (cause.message !== this.#reportedProblem) say.warn(`${cause.message}. Its last content stays in use`);
      this.#reportedProblem = cause.message;
    }
  }
}

/** The runtime's codes for a client certificate that is rejected under TLS 1.2, and for files that it cannot load. */
const OF_HANDSHAKE: ReadonlySet<string> = new Set(["EPROTO", "FailedToOpenSocket"]);

function isOfHandshake(cause: unknown): boolean {
  return cause instanceof CertificateRejected || isTlsFailure(cause) || OF_HANDSHAKE.has(codeOf(cause));
}

function isTruncated(pem: unknown): boolean {
  return typeof pem === "string" && pem.lastIndexOf("-----BEGIN") > pem.lastIndexOf("-----END");
}

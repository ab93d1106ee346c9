import { format, type Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { newKey, renewalDelay, rootsIn } from "../../pki/index.ts";
import type { Connection, OwnCertificate } from "../../transport/index.ts";
import { certificateRequestFormat, certificateResponseFormat } from "../protocol/certificate-messages.ts";

/** A server responds to a renewal or closes the connection. Only after this time does another connection ask. */
const RETRY_MS = 5000;

export interface MachineCertificateOptions {
  readonly clock: Clock;
  readonly config: Pick<Config, "autoTls">;
  readonly tokens: () => readonly string[];
}

/** Takes the server's response. Returns the new certificate; undefined: the connection's own was accepted. */
export type TakeResponse = (body: Uint8Array) => OwnCertificate | undefined;

/** A client agent's automatic certificate. The server decides whether it is valid, so this host's clock does not matter. */
export class MachineCertificate {
  readonly #options: MachineCertificateOptions;
  #current: OwnCertificate | undefined;
  #renewAt = Infinity;

  constructor(options: MachineCertificateOptions) {
    this.#options = options;
  }

  /** Undefined: no server has issued one yet. */
  get current(): OwnCertificate | undefined {
    return this.#current;
  }

  get isDue(): boolean {
    return this.#options.clock.now() >= this.#renewAt;
  }

  /** Changes when a reload brings another CA or join token. */
  get credentials(): string {
    const { config, tokens } = this.#options;
    return [config.autoTls.ca, ...tokens()].join();
  }

  /** Asks the server to accept the connection's certificate, or to issue one. */
  request(connection: Connection, isRenewal: boolean): TakeResponse {
    const { clock, config } = this.#options;
    const { privateKey, publicKey } = newKey();
    const authorities = rootsIn(config.autoTls.ca).map(({ fingerprint256 }) => fingerprint256);
    if (isRenewal) this.#renewAt = clock.now() + RETRY_MS;
    const request = { publicKey, isRenewal, authorities: authorities.slice(0, 16) };
    connection.sendFrame("certificate", (out) => certificateRequestFormat.write(out, request));
    return (body) => {
      const response = format.decode(certificateResponseFormat, body);
      if (response.kind === "accepted") return undefined;
      this.#current = { cert: response.certificate, key: privateKey };
      this.#renewAt = clock.now() + renewalDelay(response.lifetimeMs, Math.random);
      return this.#current;
    };
  }
}

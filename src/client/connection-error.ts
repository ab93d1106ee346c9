import { KonsulError } from "./errors.ts";

/** The codes of Node.js and Bun for a connection that was never established, and Deno's words for it. */
const NOT_CONNECTED =
  /^(?:ECONNREFUSED|ConnectionRefused|FailedToOpenSocket|ENOTFOUND|EAI_AGAIN|E(?:HOST|NET)UNREACH|UND_ERR_CONNECT_TIMEOUT|ERR_PROXY_TUNNEL|EPROTO|ERR_SSL_WRONG_VERSION_NUMBER)$|CERT|VERIFY|ALTNAME|^Malformed_HTTP|^HPE_INVALID_CONSTANT$/;
const NOT_CONNECTED_TEXT = /client error \(Connect\)|^bad port$|^Proxy response .* when HTTP Tunneling$/;
/** The same for a certificate that either side rejects. */
const TLS_FAILED = /CERT|VERIFY|ALTNAME|ALERT_UNKNOWN_CA/;
const TLS_FAILED_TEXT = /invalid peer certificate|received fatal alert/;
const TLS_HINT =
  " (a TLS certificate is not trusted: for a private CA, set NODE_EXTRA_CA_CERTS, or DENO_CERT for Deno)";

export interface ConnectionFailure {
  readonly url: string;
  readonly cause: unknown;
  readonly requestId?: string | undefined;
  /** The time limit, if that ended the request. */
  readonly timeoutMs?: number | undefined;
  /** The headers of the response had arrived. */
  readonly hasBegun?: boolean;
  /** All of these addresses were probed, and none responded. */
  readonly probed?: readonly string[];
}

/** No response arrived, or only a part of it. */
export class ConnectionError extends KonsulError {
  readonly failure: ConnectionFailure;
  /** The runtime's error code, such as `ECONNREFUSED`; empty if it gave none. */
  readonly systemCode: string;
  /** Whether an agent may have received the request. An error that is not known to rule it out does not. */
  readonly mayHaveArrived: boolean;

  constructor(failure: ConnectionFailure) {
    const { url, cause, requestId, timeoutMs, hasBegun = false, probed } = failure;
    const chain = causesOf(cause);
    const codes = chain.map((one) => ("code" in one ? one.code : undefined));
    const systemCode = codes.find((code) => typeof code === "string") ?? "";
    const reason = timeoutMs === undefined ? systemCode || (chain.at(-1)?.message ?? String(cause)) : undefined;
    const from = probed === undefined ? new URL(url).origin : `any of ${probed.join(", ")}`;
    const hint = isTlsFailure(cause) ? TLS_HINT : "";
    const message = `No response from ${from}${reason === undefined ? ` within ${timeoutMs} ms` : `: ${reason}`}${hint}`;
    super("unreachable", message, { requestId, cause });
    const isUnconnected = NOT_CONNECTED.test(systemCode) || chain.some((one) => NOT_CONNECTED_TEXT.test(one.message));
    // Not enumerable, so that a logged error shows only the documented fields.
    this.failure = failure;
    Object.defineProperty(this, "failure", { enumerable: false });
    this.systemCode = systemCode;
    this.mayHaveArrived = probed === undefined && (hasBegun || !isUnconnected);
  }
}

export function isTlsFailure(cause: unknown): boolean {
  return causesOf(cause).some(
    (one) => ("code" in one && TLS_FAILED.test(String(one.code))) || TLS_FAILED_TEXT.test(one.message),
  );
}

function causesOf(cause: unknown): readonly Error[] {
  const chain: Error[] = [];
  for (let one = cause; one instanceof Error && !chain.includes(one); one = one.cause) chain.push(one);
  return chain;
}

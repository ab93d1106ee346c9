import { once } from "node:events";
import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { ANY_ANCHOR } from "../base/index.ts";
import { AllowedNetworks, dial as dialAllowed, NotAllowed, resolveForCheck } from "../check/index.ts";

/** For the name lookup, TCP and TLS together. */
export const DIAL_MS = 3000;

/** Everything but link-local and metadata addresses. */
const ALLOWED = new AllowedNetworks([
  { address: "0.0.0.0", bits: 0 },
  { address: "::", bits: 0 },
]);

/** One API address of another datacenter. */
export interface Target {
  readonly address: string;
  /** PEM; empty: the system's CAs. */
  readonly ca: string;
}

/** Connects directly, whatever proxy the environment names, and verifies the certificate. @throws Error */
export async function dial({ address, ca }: Target, cancel: AbortSignal): Promise<Socket> {
  const url = new URL(address);
  const [host, isTls] = [hostOf(url), url.protocol === "https:"];
  const port = Number(url.port || (isTls ? 443 : 80));
  const signal = AbortSignal.any([cancel, AbortSignal.timeout(DIAL_MS)]);
  const options = { resolve: resolveForCheck, networks: ALLOWED, signal, timeoutMs: DIAL_MS };
  const trust = { ...(isIP(host) === 0 && { servername: host }), ...(ca !== "" && { ca, ...ANY_ANCHOR }) };
  try {
    return await dialAllowed(host, options, async (ip, attempt) => {
      const socket = isTls ? connectTls({ host: ip, port, rejectUnauthorized: true, ...trust }) : connect(port, ip);
      // An error may come before the request listens, or after it has ended.
      socket.on("error", () => undefined);
      attempt.addEventListener("abort", () => socket.destroy());
      await once(socket, isTls ? "secureConnect" : "connect", { signal: attempt });
      return socket.setNoDelay(true);
    });
  } catch (cause) {
    if (cause instanceof NotAllowed)
      throw new Error("the address is link-local, or that of a cloud's metadata service", { cause });
    throw signal.aborted ? new Error(`no connection within ${DIAL_MS / 1000} s`, { cause }) : cause;
  }
}

export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, "$1");
}

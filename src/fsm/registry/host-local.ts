// Which addresses and check targets mean "this host", and so something else on every other host.
import type { CheckDefinition } from "./check-row.ts";

const OWN_HOST = /^(?:(?:.+\.)?localhost\.?|localhost\.localdomain|ip6-localhost|0\.0\.0\.0|127\.0\.0\.1|\[::1?\])$/;
const LOOPBACK = /^(?:127(?:\.\d+){3}|\[::ffff:7f[\da-f]{2}:[\da-f]+\])$/;
const CONNECTING: ReadonlySet<CheckDefinition["kind"]> = new Set(["http", "tcp", "udp", "grpc", "h2ping"]);

/** Whether an instance with this address runs on the host with the address `host`. */
export function isOnHost(address: string, host: string): boolean {
  if (address === "" || address === host) return true;
  return meansOwnHost(`//${address.includes(":") ? `[${address}]` : address}`, host);
}

/** Whether a check of the host with the address `host` connects to a loopback or unspecified address. */
export function hasLocalTarget({ kind, target }: Pick<CheckDefinition, "kind" | "target">, host: string): boolean {
  return CONNECTING.has(kind) && meansOwnHost(kind === "http" ? target : `//${target}`, host);
}

/** Where the servers themselves have loopback addresses, each of those stands for a host, such as 127.0.1.3. */
function meansOwnHost(url: string, host: string): boolean {
  const name = URL.parse(url, "http://base")?.hostname ?? "";
  return OWN_HOST.test(name) || (LOOPBACK.test(name) && !LOOPBACK.test(host));
}

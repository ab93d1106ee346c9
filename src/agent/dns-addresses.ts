import type { DnsServer } from "../api/dns/index.ts";
import { codeOf, messageOf, type Clock, type Timer } from "../base/index.ts";
import type { Config } from "../config/index.ts";
import type { Logger } from "../telemetry/index.ts";

/** How often an address that the host lacks is tried again. */
const RETRY_MS = 1000;

interface DnsAddresses {
  readonly hosts: readonly string[];
  readonly port: Config["dns"]["port"];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly failed: (reason: string) => void;
}

/**
 * Makes the server listen at each address, and returns a function that stops it. An address that fails is logged once,
 * and one that the host lacks, such as a bridge's, is added when it appears. But if the settings name the port, any
 * failure calls `failed`.
 */
export function listenForDns(
  server: Pick<DnsServer, "listen" | "stop">,
  { hosts, port, clock, logger, failed }: DnsAddresses,
): () => void {
  let retry: Timer | undefined;
  let isStopped = false;
  const listenAt = async (wanted: readonly string[], isRetry: boolean): Promise<void> => {
    const served: string[] = [];
    const missing: string[] = [];
    for (const host of wanted) {
      try {
        await server.listen(host);
        served.push(host);
      } catch (cause) {
        const code = codeOf(cause);
        const why = `Cannot listen for DNS on port ${port.value} of ${host}: ${reasonOf(code, cause)}`;
        if (port.isWritten) return failed(why);
        if (code !== "EADDRNOTAVAIL") logger.warn(`${why}. This node goes on without DNS at this address`);
        else {
          missing.push(host);
          if (!isRetry) logger.warn(`${why}. DNS starts at this address when it appears`);
        }
      }
      if (isStopped) return;
    }
    if (served.length > 0) logger.info("DNS server listening", { address: `${served.join(",")}:${port.value}` });
    if (missing.length > 0) retry = clock.at(clock.now() + RETRY_MS, () => void listenAt(missing, true));
  };
  void listenAt(hosts, false);
  return () => {
    isStopped = true;
    retry?.cancel();
    server.stop();
  };
}

function reasonOf(code: unknown, cause: unknown): string {
  if (code === "EADDRNOTAVAIL") return "this host lacks the address. Add it to an interface, or correct dns.host";
  if (code === "EADDRINUSE") return "another program uses the port. Stop it, or set another dns.port";
  if (code === "EACCES")
    return "this process may not use the port. Grant CAP_NET_BIND_SERVICE, or set another dns.port";
  return `${messageOf(cause)}. Check dns.host and dns.port`;
}

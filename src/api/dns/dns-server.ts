import { DnsResponder, type ResponderOptions } from "./responder.ts";
import { TcpQueries } from "./tcp-queries.ts";
import { openUdp } from "./udp-sockets.ts";

export interface DnsOptions extends ResponderOptions {
  readonly hosts: readonly string[];
  readonly port: number;
}

export interface DnsServer {
  stop(): void;
}

/** Listens on UDP and TCP at each address. @throws Error if one of them is in use */
export async function startDnsServer(options: DnsOptions): Promise<DnsServer> {
  const { hosts, port, clock, budget } = options;
  const responder = new DnsResponder(options);
  const closers: (() => void)[] = [];
  const stop = (): void => {
    for (const close of closers.splice(0)) close();
  };
  try {
    for (const hostname of hosts) {
      const handlers = TcpQueries.handlers({ clock, budget, answer: (bytes) => responder.overTcp(bytes) });
      const tcp = Bun.listen({ hostname, port, allowHalfOpen: true, socket: handlers });
      closers.push(() => tcp.stop(true));
      const answer = (bytes: Uint8Array, client: string): ReturnType<DnsResponder["overUdp"]> =>
        responder.overUdp(bytes, client);
      closers.push(await openUdp(hostname, { port, clock, answer }));
    }
  } catch (cause) {
    stop();
    throw cause;
  }
  return { stop };
}

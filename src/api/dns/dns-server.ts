import { DnsResponder, type Reply, type ResponderOptions } from "./responder.ts";
import { TcpQueries } from "./tcp-queries.ts";
import { openUdp } from "./udp-sockets.ts";

export interface DnsOptions extends ResponderOptions {
  readonly port: number;
}

/** Serves DNS on one port, at any number of addresses. */
export class DnsServer {
  readonly #options: DnsOptions;
  readonly #responder: DnsResponder;
  readonly #closers: (() => void)[] = [];
  #isStopped = false;

  constructor(options: DnsOptions) {
    this.#options = options;
    this.#responder = new DnsResponder(options);
  }

  /** Listens at an address on both UDP and TCP, or on neither. @throws Error with the system's code */
  async listen(hostname: string): Promise<void> {
    const { port, clock, budget } = this.#options;
    const responder = this.#responder;
    const handlers = TcpQueries.handlers({ clock, budget, answer: (bytes) => responder.overTcp(bytes) });
    const tcp = Bun.listen({ hostname, port, allowHalfOpen: true, socket: handlers });
    try {
      const answer = (bytes: Uint8Array, client: string): Reply => responder.overUdp(bytes, client);
      this.#closers.push(await openUdp(hostname, { port, clock, answer }), () => tcp.stop(true));
    } catch (cause) {
      tcp.stop(true);
      throw cause;
    }
    if (this.#isStopped) this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    for (const close of this.#closers.splice(0)) close();
  }
}

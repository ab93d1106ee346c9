import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import type { Host } from "./hosts.ts";

const PEER_PORT = 7000;

/**
 * The link between two sites, which delays every byte of the connections to one port. Not every kernel has netem, so each
 * host redirects its connections to the other site through a proxy at the bridge.
 */
export class SiteLink {
  readonly #delayMs: number;
  readonly #port: number;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  /** @param delayMs in each direction */
  constructor(delayMs: number, port = PEER_PORT) {
    [this.#delayMs, this.#port] = [delayMs, port];
  }

  async connect(first: readonly Host[], second: readonly Host[]): Promise<void> {
    for (const to of first) await this.#redirect(second, to);
    for (const to of second) await this.#redirect(first, to);
  }

  /** Nothing arrives any more, not even what is in transit, and no peer gets a notice. */
  cut(): void {
    this.#isCut = true;
  }

  /** Resets all connections, since they have lost bytes; new ones work. */
  heal(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
    this.#isCut = false;
  }

  close(): void {
    for (const server of this.#servers) server.close();
    this.heal();
  }

  /** Returns the `HOST:PORT` of a proxy to this address. */
  async proxyTo(address: string): Promise<string> {
    const bridge = address.replace(/\d+$/, "1");
    const server = createServer((dialer) => {
      const target = connect(this.#port, address);
      this.#carry(dialer, target);
      this.#carry(target, dialer);
    });
    this.#servers.push(server);
    await once(server.listen(0, bridge), "listening");
    return `${bridge}:${(server.address() as AddressInfo).port}`;
  }

  async #redirect(dialers: readonly Host[], { address }: Host): Promise<void> {
    const rule = `-t nat -A OUTPUT -p tcp -d ${address} --dport ${this.#port} -j DNAT --to ${await this.proxyTo(address)}`;
    for (const dialer of dialers) {
      const { code, problems } = await dialer.run(["iptables", "--wait", ...rule.split(" ")]);
      if (code !== 0) throw new Error(`iptables ${rule}: ${problems}`);
    }
  }

  #carry(from: Socket, to: Socket): void {
    // Chained, so that the order does not depend on that of timers.
    let arrived: Promise<unknown> = Promise.resolve();
    const later = (arrive: () => unknown): void => {
      arrived = Promise.all([arrived, Bun.sleep(this.#delayMs)]).then(() => !this.#isCut && !to.destroyed && arrive());
    };
    this.#sockets.add(from);
    from.setNoDelay(true);
    from.on("data", (chunk) => later(() => to.write(chunk)));
    from.on("error", () => undefined);
    from.on("close", () => later(() => to.end()));
  }
}

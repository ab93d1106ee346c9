import { kernelSockets, type Address, type ListeningSocket } from "./budget/kernel-sockets.ts";

/** How long a replaced listener still accepts the connections whose TCP handshake it has begun. */
const LINGER_MS = 3_000;
/** For connections that are being established when a listener closes. */
export const ACCEPT_MS = 20;

export type Server = ReturnType<typeof Bun.serve>;

/** @throws Error when the address is taken */
export type Listen = (at: { readonly port: number; readonly reusePort: boolean }) => Server;

/**
 * The runtime's servers on one port. The runtime cannot change a server's certificate, so a new server replaces it.
 * Stopping the old one would close idle connections just as their clients write, and reset those that are not accepted
 * yet. So both listen for a moment, and the old one stops only when its connections have ended or timed out.
 */
export class RenewableServer {
  current: Server;
  readonly at: Address;
  readonly #listen: Listen;
  readonly #idleMs: number;
  readonly #earlier = new Set<Server>();
  /** Replaced servers that still listen. They are closed together, which keeps the kernel's order of the listeners. */
  #lingering: { readonly server: Server; readonly socket: ListeningSocket }[] = [];
  #lingerTimer: Timer | undefined;
  readonly #stopTimers = new Set<Timer>();
  readonly #stopping = new Map<Server, Promise<void>>();

  /** `idleMs`: the servers' idle timeout. @throws Error when the address is taken */
  constructor(listen: Listen, port: number, idleMs: number) {
    this.#listen = listen;
    this.#idleMs = idleMs;
    // Exclusive, so that a second agent on this port fails.
    this.current = listen({ port, reusePort: false });
    this.at = addressOf(this.current);
  }

  get all(): readonly Server[] {
    return [this.current, ...this.#earlier];
  }

  /** Fails no request on Linux. Elsewhere it is `replaceAtOnce`. */
  replace(): void {
    const kernel = kernelSockets();
    const known = new Set(this.#lingering.map(({ socket }) => socket.id));
    const socket = kernel?.listenersAt(this.at).find(({ id }) => !known.has(id));
    if (kernel === undefined || socket === undefined || !kernel.sharePort(socket)) return this.replaceAtOnce();
    const server = this.current;
    try {
      this.current = this.#listen({ port: this.at.port, reusePort: true });
    } catch {
      // This kernel shares no port with a socket that was bound exclusively.
      return this.replaceAtOnce();
    }
    this.#earlier.add(server);
    this.#lingering.push({ server, socket });
    kernel.steer(socket, this.#lingering.length);
    clearTimeout(this.#lingerTimer);
    this.#lingerTimer = setTimeout(() => this.#beginClosing(), LINGER_MS).unref();
  }

  /** Closes idle connections, and refuses new ones for a moment. Requests in flight finish. */
  replaceAtOnce(): void {
    void this.stop();
    this.#earlier.add(this.current);
    this.current = this.#listen({ port: this.at.port, reusePort: false });
  }

  /** Accepts no more connections. Resolves when all requests have ended. */
  async stop(): Promise<void> {
    for (const timer of [this.#lingerTimer, ...this.#stopTimers]) clearTimeout(timer);
    this.#stopTimers.clear();
    this.#lingering = [];
    for (const server of this.all) this.#stop(server);
    await Promise.all(this.#stopping.values());
  }

  #beginClosing(): void {
    for (const { socket } of this.#lingering) kernelSockets()?.holdOff(socket);
    this.#lingerTimer = setTimeout(() => this.#closeLingering(), ACCEPT_MS).unref();
  }

  #closeLingering(): void {
    for (const { server, socket } of this.#lingering.splice(0)) {
      kernelSockets()?.closeListener(socket);
      const timer = setTimeout(() => {
        this.#stopTimers.delete(timer);
        this.#stop(server);
      }, this.#idleMs).unref();
      this.#stopTimers.add(timer);
    }
  }

  #stop(server: Server): void {
    if (this.#stopping.has(server)) return;
    const forget = (): void => {
      this.#earlier.delete(server);
      this.#stopping.delete(server);
    };
    this.#stopping.set(server, server.stop(false).then(forget));
  }
}

/** The address that the host name resolved to. The runtime's types lack it. */
function addressOf(server: Server): Address {
  const bound: unknown = Reflect.get(server, "address");
  const address = typeof bound === "object" && bound !== null && "address" in bound ? String(bound.address) : "";
  return { address, port: server.port ?? 0 };
}

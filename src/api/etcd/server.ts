import { createServer as createWebServer } from "node:http";
import { createServer, type Server, type Socket } from "node:net";
import { createServer as createSecureServer, type Server as SecureServer, type TLSSocket } from "node:tls";
import { messageOf, pause, type Clock, type PortBudget } from "../../base/index.ts";
import { Http2Server } from "../../http2/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { holdOffListeners, isCaRemoved, type App, type HttpServer, type ListenOptions } from "../http/index.ts";
import { certificateOf, certificateProblemOf } from "./certificate.ts";
import { EtcdConnection, type ConnectionParts } from "./connection.ts";
import { Deadlines } from "./deadlines.ts";
import { Pacer } from "./pacer.ts";

/** At most one warning about a closed connection in this time. */
const WARNING_MS = 10_000;
const REFUSED = "Refused a TLS handshake on etcd.port";
const DRAIN_MS = 2000;
const DRAIN_POLL_MS = 10;

export interface EtcdServerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly budget: PortBudget;
  /** The application forwards every call to a server. */
  readonly isForwarding: boolean;
  /** The secret of the token for which a verified client certificate with this common name stands. */
  readonly certificateToken: (commonName: string) => string | undefined;
}

/**
 * One port for gRPC and for JSON, as etcd's clients expect. Each call becomes a request to the application, so
 * permissions, limits, logs and metrics are those of every API. @throws Error when the address is in use
 */
export function startEtcdServer(app: App, listening: ListenOptions, options: EtcdServerOptions): HttpServer {
  return new EtcdServer(app, listening, options);
}

class EtcdServer implements HttpServer {
  readonly port: number;
  renewCertificates = (): void => undefined;
  readonly #options: EtcdServerOptions;
  readonly #listener: Server;
  readonly #parts: ConnectionParts;
  readonly #connections = new Map<Socket, EtcdConnection>();
  #app: App;
  #warnedAt = -Infinity;

  constructor(app: App, { host, port, tls }: ListenOptions, options: EtcdServerOptions) {
    const { clock, budget, isForwarding } = options;
    this.#app = app;
    this.#options = options;
    this.#parts = {
      clock,
      budget,
      isForwarding,
      deadlines: new Deadlines(clock),
      pacer: new Pacer(clock),
      http1: createWebServer((incoming, outgoing) => {
        void this.#connections.get(incoming.socket)?.onHttp1Request(incoming, outgoing);
      }),
      http2: new Http2Server(clock, budget),
      app: () => this.#app,
      tokenOf: options.certificateToken,
      warn: (message, fields) => this.#warn(message, fields),
    };
    this.serve(app);
    this.#listener =
      tls === undefined ? createServer((socket) => this.#accept(socket).start(undefined)) : this.#secureListener(tls);
    this.port = listen(this.#listener, host, port);
  }

  serve(app: App): void {
    this.#app = app;
    // A gRPC client sends its calls to its other endpoints until this one has greeted it.
    this.#parts.http2.withholdPreface(app.isStarting === true);
  }

  async drain(): Promise<void> {
    const at = this.#listener.address();
    if (typeof at === "object" && at !== null) await holdOffListeners(at);
    await this.#untilLeft(this.#options.clock.now() + DRAIN_MS);
  }

  async stop(isForced: boolean): Promise<void> {
    await this.#untilLeft(isForced ? 0 : Infinity);
    for (const connection of this.#connections.values()) connection.destroy();
  }

  async #untilLeft(deadline: number): Promise<void> {
    const { clock } = this.#options;
    this.#listener.close();
    for (const connection of this.#connections.values()) connection.leave();
    while (clock.now() < deadline && this.#connections.values().some(({ hasLeft }) => !hasLeft))
      await pause(clock, DRAIN_POLL_MS);
  }

  #secureListener(tls: NonNullable<ListenOptions["tls"]>): SecureServer {
    let current = tls();
    // Go's client rejects a connection without a negotiated protocol.
    const server = createSecureServer({ ...current, ALPNProtocols: ["h2", "http/1.1"] });
    // The runtime passes the same socket to both.
    server.on("connection", (socket: Socket) => this.#accept(socket));
    server.on("secureConnection", (socket) => this.#onHandshake(socket));
    server.on("tlsClientError", (cause: NodeJS.ErrnoException, socket) => {
      // Probes of the TCP port end like this.
      if (cause.code === "ECONNRESET") return;
      this.#warn(REFUSED, { address: this.#connections.get(socket)?.address ?? "", reason: messageOf(cause) });
    });
    this.renewCertificates = () => {
      const { ca } = current;
      current = tls();
      server.setSecureContext(current);
      if (!isCaRemoved(ca, current.ca)) return;
      for (const connection of this.#connections.values()) if (connection.hasCertificate) connection.retire();
    };
    return server;
  }

  /** A client with an invalid certificate must reconnect: served as anonymous, it would stay so after a repair. */
  #onHandshake(socket: TLSSocket): void {
    const [connection, reason] = [this.#connections.get(socket), certificateProblemOf(socket)];
    if (reason === undefined) return connection?.start(certificateOf(socket));
    this.#warn(REFUSED, { address: connection?.address ?? "", reason });
    socket.destroy();
  }

  #accept(socket: Socket): EtcdConnection {
    socket.on("close", () => this.#connections.delete(socket));
    const connection = new EtcdConnection(socket, this.#parts);
    this.#connections.set(socket, connection);
    return connection;
  }

  #warn(message: string, fields: Readonly<Record<string, string>>): void {
    const { clock, logger } = this.#options;
    const isDue = clock.now() - this.#warnedAt >= WARNING_MS;
    if (isDue) this.#warnedAt = clock.now();
    logger[isDue ? "warn" : "debug"](message, fields);
  }
}

/** Returns the port. @throws Error when the address is in use */
function listen(server: Server, host: string, port: number): number {
  let failure: unknown;
  server.on("error", (cause) => (failure = cause));
  server.listen(port, host);
  const address = server.address();
  if (server.listening) return typeof address === "object" && address !== null ? address.port : port;
  throw failure instanceof Error ? failure : Object.assign(new Error("the port is in use"), { code: "EADDRINUSE" });
}

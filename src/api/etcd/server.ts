import { createServer as createWebServer } from "node:http";
import { createServer, type Server, type Socket } from "node:net";
import { createServer as createSecureServer, type TLSSocket } from "node:tls";
import type { Clock } from "../../base/index.ts";
import { Http2Server, type StreamHandler } from "../../http2/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import type { App, HttpServer, ListenOptions } from "../http/index.ts";
import { GRPC } from "./body.ts";
import { WaitingCalls, type Client } from "./client.ts";
import { Deadlines } from "./deadlines.ts";
import { serveGrpc } from "./grpc.ts";
import { serveHttp1, serveHttp2 } from "./web.ts";

/** The beginning of HTTP/2's connection preface. */
const HTTP2 = "PRI";
/** A client that sends nothing for this long after connecting is disconnected. */
const SILENT_MS = 10_000;
const TCP_KEEP_ALIVE_MS = 30_000;
/** At most one warning about a closed connection in this time. */
const WARNING_MS = 10_000;

export interface EtcdServerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The secret of the token for which a verified client certificate with this common name stands. */
  readonly certificateToken?: (commonName: string) => string | undefined;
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
  readonly renewCertificates: () => void;
  readonly #options: EtcdServerOptions;
  readonly #listener: Server;
  readonly #http2: Http2Server;
  readonly #http1 = createWebServer();
  readonly #http1Requests = new Set<Promise<void>>();
  readonly #waiting = new WaitingCalls();
  readonly #deadlines: Deadlines;
  readonly #clients = new Map<Socket, Client>();
  #app: App;
  #warnedAt = -Infinity;

  constructor(app: App, { host, port, tls }: ListenOptions, options: EtcdServerOptions) {
    this.#app = app;
    this.#options = options;
    this.#deadlines = new Deadlines(options.clock);
    this.#http2 = new Http2Server(options.clock);
    this.serve(app);
    this.#http1.on("request", (incoming, outgoing) => {
      const client = this.#clients.get(incoming.socket);
      if (client === undefined) return;
      // The application responds to its own failures. What is left is a client that has disconnected.
      const served = serveHttp1(incoming, outgoing, client)
        .catch(() => void outgoing.destroy())
        .finally(() => this.#http1Requests.delete(served));
      this.#http1Requests.add(served);
    });
    // Go's client rejects a connection without a negotiated protocol.
    const secure = tls && createSecureServer({ ...tls(), ALPNProtocols: ["h2", "http/1.1"] });
    secure?.on("secureConnection", (socket) => this.#accept(socket, commonNameOf(socket)));
    this.renewCertificates = () => tls && secure?.setSecureContext(tls());
    this.#listener = secure ?? createServer((socket) => this.#accept(socket, undefined));
    this.port = listen(this.#listener, host, port);
  }

  serve(app: App): void {
    this.#app = app;
    // A gRPC client sends its calls to its other endpoints until this one has greeted it.
    this.#http2.withholdPreface(app.isStarting === true);
  }

  async stop(isForced: boolean): Promise<void> {
    this.#listener.close();
    // GOAWAY comes first, so that a client whose watch ends resumes it at another server.
    const drained = this.#http2.shutDown();
    this.#waiting.interruptAll();
    if (!isForced) await Promise.all([drained, ...this.#http1Requests]);
    for (const socket of this.#clients.keys()) socket.destroy();
  }

  #accept(socket: Socket, commonName: string | undefined): void {
    const { clock, certificateToken } = this.#options;
    const address = { address: socket.remoteAddress ?? "" };
    const clients = { requestIP: () => address };
    const client: Client = {
      deadlines: this.#deadlines,
      waiting: this.#waiting,
      fetch: (request) => this.#app.fetch(request, clients),
      fetchLight: (request) => this.#app.fetchLight?.(request, clients) ?? client.fetch(request.toRequest()),
      defaultAuthorization: () => {
        const secret = commonName === undefined ? undefined : certificateToken?.(commonName);
        return secret === undefined ? undefined : `Bearer ${secret}`;
      },
    };
    this.#clients.set(socket, client);
    socket.on("close", () => this.#clients.delete(socket)).on("error", () => socket.destroy());
    socket.setNoDelay(true).setKeepAlive(true, TCP_KEEP_ALIVE_MS);
    const handler: StreamHandler = (stream) =>
      stream.header("content-type")?.startsWith(GRPC) === true ? serveGrpc(stream, client) : serveHttp2(stream, client);
    detectProtocol(socket, clock, (isHttp2) => {
      if (isHttp2) this.#http2.accept(socket, { handler, onError: (reason) => this.#warn({ ...address, reason }) });
      else this.#http1.emit("connection", socket);
    });
  }

  #warn(fields: Readonly<Record<string, string>>): void {
    const { clock, logger } = this.#options;
    const isDue = clock.now() - this.#warnedAt >= WARNING_MS;
    if (isDue) this.#warnedAt = clock.now();
    logger[isDue ? "warn" : "debug"]("Closed an HTTP/2 connection on etcd.port", fields);
  }
}

/** Undefined: the client has no verified certificate, or it has not exactly one common name. */
function commonNameOf(socket: TLSSocket): string | undefined {
  // An empty object if there is no certificate.
  const certificate: { readonly subject?: { readonly CN?: unknown } } = socket.authorized
    ? socket.getPeerCertificate()
    : {};
  const name = certificate.subject?.CN;
  return typeof name === "string" ? name : undefined;
}

/** By the first bytes, which also works for clients that negotiate no protocol in TLS. */
function detectProtocol(socket: Socket, clock: Clock, onDetected: (isHttp2: boolean) => void): void {
  const timer = clock.at(clock.now() + SILENT_MS, () => socket.destroy());
  socket.once("close", () => timer.cancel());
  let first = Buffer.alloc(0);
  const look = (): void => {
    const bytes: unknown = socket.read();
    if (bytes instanceof Uint8Array) first = Buffer.concat([first, bytes]);
    if (first.length < HTTP2.length) return void socket.once("readable", look);
    timer.cancel();
    socket.unshift(first);
    onDetected(first.toString("latin1", 0, HTTP2.length) === HTTP2);
  };
  socket.once("readable", look);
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

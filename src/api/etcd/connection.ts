import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { GREETING_MS, pause, STALL_MS, type Claim, type Clock, type Rejection, type Timer } from "../../base/index.ts";
import type { Http2Connection, Http2Server, Http2Stream } from "../../http2/index.ts";
import type { ApiResponse, App, LightRequest } from "../http/index.ts";
import { GRPC } from "./body.ts";
import type { ClientCertificate } from "./certificate.ts";
import { WaitingCalls, type Client } from "./client.ts";
import { refuseGrpc, serveGrpc } from "./grpc.ts";
import { serveHttp1 } from "./http1.ts";
import { refuseHttp2, serveHttp2 } from "./web.ts";

/** The beginning of HTTP/2's connection preface. */
const HTTP2 = "PRI";
const TCP_KEEP_ALIVE_MS = 30_000;
/** Between two requests by HTTP/1.1, as on the other HTTP ports. */
const KEEP_ALIVE_MS = 255_000;
const START_WAIT_MS = 3000;
const START_POLL_MS = 50;
const PIPELINED_MAX = 32;
/** A client by HTTP/1.1 that has been silent for this long is unlikely to be sending a request right now. */
const QUIET_MS = 500;

/** What all connections of a listener share. */
export interface ConnectionParts extends Pick<Client, "budget" | "deadlines" | "pacer" | "isForwarding"> {
  readonly clock: Clock;
  readonly http1: Server;
  readonly http2: Http2Server;
  readonly app: () => App;
  readonly tokenOf: (commonName: string) => string | undefined;
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
}

/** One connection to etcd's port: its place in the budget, its identity, its protocol and its end. */
export class EtcdConnection implements Client {
  readonly address: string;
  readonly budget: Client["budget"];
  readonly claim: Claim;
  readonly deadlines: Client["deadlines"];
  readonly pacer: Client["pacer"];
  readonly isForwarding: boolean;
  readonly waiting = new WaitingCalls();
  isLeaving = false;
  readonly #socket: Socket;
  readonly #parts: ConnectionParts;
  #certificate: ClientCertificate | undefined;
  #http2: Http2Connection | undefined;
  #http1Count = 0;
  #activeAt: number;
  /** Of the certificate, and then of the time that its calls get to end. */
  #expiry: Timer | undefined;

  constructor(socket: Socket, parts: ConnectionParts) {
    this.address = socket.remoteAddress ?? "";
    this.budget = parts.budget;
    this.claim = parts.budget.connections.open(this);
    this.deadlines = parts.deadlines;
    this.pacer = parts.pacer;
    this.isForwarding = parts.isForwarding;
    this.#socket = socket;
    this.#parts = parts;
    this.#activeAt = parts.clock.now();
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      this.claim.release();
      this.#expiry?.cancel();
    });
    if (this.claim.resize(1)) this.claim.wait("the beginning of a connection", GREETING_MS);
    else socket.destroy();
  }

  /** After `leave`: nothing is in progress, and nothing is likely to be on its way. */
  get hasLeft(): boolean {
    if (this.#http2 !== undefined) return this.#http2.isClosed;
    return this.#http1Count === 0 && this.#parts.clock.now() - this.#activeAt >= QUIET_MS;
  }

  get hasCertificate(): boolean {
    return this.#certificate !== undefined;
  }

  /** Begins to serve, with TLS after the handshake. */
  start(certificate: ClientCertificate | undefined): void {
    const { clock } = this.#parts;
    this.#certificate = certificate;
    if (certificate !== undefined)
      this.#expiry = clock.at(clock.now() + certificate.expiresAt - clock.wall(), () => this.retire());
    this.#socket.setNoDelay(true).setKeepAlive(true, TCP_KEEP_ALIVE_MS);
    detectProtocol(this.#socket, (isHttp2) =>
      isHttp2 ? this.#startHttp2() : void this.#parts.http1.emit("connection", this.#socket),
    );
  }

  /** Tells the client to use another connection. Its requests are served until it does. */
  leave(): void {
    this.isLeaving = true;
    // GOAWAY comes first, so that a client whose watch ends resumes it on another connection.
    this.#http2?.shutDown();
    this.waiting.interruptAll();
  }

  /** Its certificate may no longer be valid, which only a new handshake can tell. */
  retire(): void {
    const { clock } = this.#parts;
    if (this.isLeaving) return;
    this.leave();
    this.#expiry?.cancel();
    this.#expiry = clock.at(clock.now() + STALL_MS, () => this.destroy());
    if (this.#http2 === undefined && this.#http1Count === 0) this.destroy();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  evict(rejection: Rejection): void {
    if (this.#http2 === undefined) this.destroy();
    else this.#http2.evict(rejection);
  }

  requestIP(): { readonly address: string } {
    return this;
  }

  fetch(request: Request): Response | Promise<Response> {
    return this.#parts.app().fetch(request, this);
  }

  fetchLight(request: LightRequest): ApiResponse | Promise<ApiResponse> {
    return this.#parts.app().isStarting === true ? this.#fetchAfterStart(request) : this.#fetchLightNow(request);
  }

  /** A proxy sends calls before it is greeted, and repeats no write. So a call waits for the start as for an election. */
  async #fetchAfterStart(request: LightRequest): Promise<ApiResponse> {
    const { app, clock } = this.#parts;
    const end = clock.now() + START_WAIT_MS;
    while (app().isStarting === true && clock.now() < end && !this.isLeaving) await pause(clock, START_POLL_MS);
    return this.#fetchLightNow(request);
  }

  #fetchLightNow(request: LightRequest): ApiResponse | Promise<ApiResponse> {
    return this.#parts.app().fetchLight?.(request, this) ?? this.fetch(request.toRequest());
  }

  certificateToken(): string | undefined {
    const name = this.#certificate?.commonName;
    if (name === undefined) return undefined;
    return this.#parts.tokenOf(name) ?? this.#parts.app().certificateUsers?.secretOf(name);
  }

  prepareCertificateToken(): Promise<void> | undefined {
    const name = this.#certificate?.commonName;
    return name === undefined ? undefined : this.#parts.app().certificateUsers?.prepare(name);
  }

  async onHttp1Request(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    if (this.#socket.destroyed) return;
    if (this.#http1Count >= PIPELINED_MAX)
      return this.claim.evict("streams", `the client has sent more than ${PIPELINED_MAX} requests without waiting`);
    this.#http1Count += 1;
    this.claim.resume();
    // The application responds to its own failures. What is left is a client that has disconnected.
    await serveHttp1(incoming, outgoing, this).catch(() => this.destroy());
    this.#http1Count -= 1;
    this.#activeAt = this.#parts.clock.now();
    if (this.#http1Count === 0 && !this.#socket.destroyed) this.claim.wait("the next request", KEEP_ALIVE_MS);
  }

  #startHttp2(): void {
    const { address, claim } = this;
    this.#http2 = this.#parts.http2.accept(this.#socket, {
      address,
      claim,
      handler: (stream) => (isGrpc(stream) ? serveGrpc(stream, this) : serveHttp2(stream, this)),
      onRefused: (stream, reason) => (isGrpc(stream) ? refuseGrpc : refuseHttp2)(stream, reason),
      onError: (reason) => this.#parts.warn("Closed an HTTP/2 connection on etcd.port", { address, reason }),
    });
    if (this.isLeaving) this.#http2.shutDown();
  }
}

function isGrpc(stream: Http2Stream): boolean {
  return stream.header("content-type")?.startsWith(GRPC) === true;
}

/** By the first bytes, which also works for clients that negotiate no protocol in TLS. */
function detectProtocol(socket: Socket, onDetected: (isHttp2: boolean) => void): void {
  let first = Buffer.alloc(0);
  const look = (): void => {
    const bytes: unknown = socket.read();
    if (bytes instanceof Uint8Array) first = Buffer.concat([first, bytes]);
    if (first.length < HTTP2.length) return void socket.once("readable", look);
    socket.unshift(first);
    onDetected(first.toString("latin1", 0, HTTP2.length) === HTTP2);
  };
  socket.once("readable", look);
}

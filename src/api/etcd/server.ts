import { createServer as createWebServer } from "node:http";
import { createServer as createGrpcServer } from "node:http2";
import { createServer, type Server, type Socket } from "node:net";
import { createServer as createSecureServer } from "node:tls";
import type { App, HttpServer, Listening } from "../http/index.ts";
import { answerGrpc } from "./grpc.ts";
import { answerWeb } from "./web.ts";

/** The beginning of HTTP/2. A client that speaks it without TLS sends it at once. */
const HTTP2 = "PRI";
/** A client that says nothing for so long is cut off. */
const SILENT_MS = 10_000;
/** Of each connection. A client that has more is cut off. */
const STREAMS_MAX = 10_000;
const WINDOW_BYTES = 1024 * 1024;

/**
 * One port for gRPC and for JSON, as clients expect it. Each call becomes a request to the application, so rights,
 * limits, log and metrics are those of every API. @throws Error when the address is taken
 */
export function startEtcdServer(first: App, { host, port, tls }: Listening): HttpServer {
  let app = first;
  const sockets = new Set<Socket>();
  const running = new Set<Promise<void>>();
  const serve = (work: Promise<void>, client: { readonly destroy: () => unknown }): void => {
    // The application answers each failure of its own. What is left is a client that went away, or talks nonsense.
    const ended = work.catch(() => void client.destroy()).finally(() => running.delete(ended));
    running.add(ended);
  };
  const grpc = createGrpcServer({ settings: { maxConcurrentStreams: STREAMS_MAX, initialWindowSize: WINDOW_BYTES } });
  grpc.on("session", (session) => {
    let calls = 0;
    session.on("stream", (stream, headers) => {
      calls += 1;
      // Calls that the client gave up still take work until they end.
      if (calls > STREAMS_MAX) return session.destroy();
      const work = answerGrpc(stream, headers, async (request, clients) => app.fetch(request, clients));
      serve(
        work.finally(() => (calls -= 1)),
        stream,
      );
    });
  });
  // A broken connection concerns its client alone.
  grpc.on("sessionError", () => undefined);
  const web = createWebServer((incoming, outgoing) => {
    const work = answerWeb(incoming, outgoing, async (request, clients) => app.fetch(request, clients));
    serve(work, outgoing);
  });
  const take = (socket: Socket, isGrpc: boolean): void => void (isGrpc ? grpc : web).emit("connection", socket);
  const hold = (socket: Socket): void => {
    sockets.add(socket);
    socket.on("close", () => sockets.delete(socket)).on("error", () => socket.destroy());
  };
  const secured = tls === undefined ? undefined : createSecureServer(secure(tls()));
  secured?.on("secureConnection", (socket) => {
    hold(socket);
    take(socket, socket.alpnProtocol === "h2");
  });
  const server = secured ?? createServer();
  if (secured === undefined)
    server.on("connection", (socket) => {
      hold(socket);
      tellApart(socket, take);
    });
  listen(server, { host, port });
  const address = server.address();
  return {
    port: typeof address === "object" && address !== null ? address.port : port,
    serve: (next) => {
      app = next;
    },
    renewCertificates: () => {
      if (tls !== undefined) secured?.setSecureContext(secure(tls()));
    },
    stop: async (isForced) => {
      server.close();
      if (!isForced) await Promise.all(running);
      for (const socket of sockets) socket.destroy();
    },
  };
}

function secure(tls: ReturnType<NonNullable<Listening["tls"]>>) {
  // Go's client refuses a connection on which no protocol was chosen.
  return { ...tls, ALPNProtocols: ["h2", "http/1.1"] };
}

/** Without TLS, the first bytes say which protocol the client speaks. */
function tellApart(socket: Socket, take: (socket: Socket, isGrpc: boolean) => void): void {
  const timer = setTimeout(() => socket.destroy(), SILENT_MS);
  socket.once("close", () => clearTimeout(timer));
  const look = (): void => {
    const bytes: unknown = socket.read();
    if (!(bytes instanceof Uint8Array)) return void socket.once("readable", look);
    clearTimeout(timer);
    socket.unshift(bytes);
    take(socket, Buffer.from(bytes).toString("latin1", 0, HTTP2.length) === HTTP2);
  };
  socket.once("readable", look);
}

/** @throws Error when the address is taken */
function listen(server: Server, { host, port }: { readonly host: string; readonly port: number }): void {
  let failure: unknown;
  server.on("error", (cause) => (failure = cause));
  server.listen(port, host);
  if (server.listening) return;
  throw failure instanceof Error ? failure : Object.assign(new Error("the port is taken"), { code: "EADDRINUSE" });
}

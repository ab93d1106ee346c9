import type { PortBudget } from "../../base/index.ts";
import type { App, Listener } from "./listener.ts";
import { withNormalUrl } from "./request-url.ts";

/** A backup may be that large; every other route stops reading far earlier. */
const BODY_BYTES_MAX = 64 * 1024 ** 3;

/** How often a server that stops checks for requests in flight. */
const IDLE_MS = 100;

export interface HttpServer {
  readonly port: number;
  /** From now on, `app` handles all requests. */
  serve(app: App): void;
  /** Uses changed certificates for new connections. Requests in flight finish, and the other connections may be closed. */
  renewCertificates(): void;
  /**
   * Comes before `stop`, while the node still works: refuses new connections, and serves the open ones until their
   * clients have moved away. A proxy does not repeat a write that it sent on a connection that was just closed.
   */
  drain?(): Promise<void>;
  /** Accepts no new requests, waits for the running ones and closes. `isForced`: does not wait. */
  stop(isForced: boolean): Promise<void>;
}

/** PEM of the API's certificate; with `ca`, clients must show one that comes from there. */
export interface ServerTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
  readonly requestCert?: boolean;
  readonly rejectUnauthorized?: boolean;
}

export interface ListenOptions {
  readonly host: string;
  readonly port: number;
  /** The certificates; undefined: plain HTTP. Called for each new listener. */
  readonly tls?: () => ServerTls;
  /** Missing: callers have no limits. */
  readonly budget?: PortBudget;
  /** The idle timeout of connections; at most 255. */
  readonly idleSeconds?: number;
}

type Server = ReturnType<typeof Bun.serve>;

function listenerOf(server: Server, idleSeconds: number, original?: Request): Listener {
  return {
    requestIP: (request) => (request instanceof Request ? server.requestIP(original ?? request) : null),
    keepStreamOpen: (request) => server.timeout(original ?? request, 0),
    keepOpen: async (request, response) => {
      server.timeout(original ?? request, 0);
      return response.finally(() => server.timeout(original ?? request, idleSeconds));
    },
  };
}

/** Listens. @throws Error when the address is taken */
export function startHttpServer(first: App, listening: ListenOptions): HttpServer {
  const { host, port, tls, idleSeconds = 255 } = listening;
  let app = first;
  const listen = (at: number): Server => {
    let listener: Listener | undefined;
    return Bun.serve({
      ...(tls === undefined ? {} : { tls: tls() }),
      hostname: host,
      port: at,
      fetch: (request, own) => {
        const named = withNormalUrl(request);
        // The server knows the connection of its own request object, but not that of a copy.
        if (named !== request) return app.fetch(named, listenerOf(own, idleSeconds, request));
        return app.fetch(request, (listener ??= listenerOf(own, idleSeconds)));
      },
      development: false,
      reusePort: false,
      // A host that vanishes closes no connection, so only this time-out does.
      idleTimeout: idleSeconds,
      maxRequestBodySize: BODY_BYTES_MAX,
    });
  };
  let server = listen(port);
  const listeningAt = server.port ?? port;
  /**
   * Servers with an earlier certificate that still have requests in flight. The promise resolves when they have ended.
   */
  const earlier = new Map<typeof server, Promise<void>>();
  return {
    port: listeningAt,
    renewCertificates: () => {
      // Bun cannot change the certificate of a server, so a new server replaces it at once.
      const old = server;
      const ended = old.stop(false).then(() => void earlier.delete(old));
      earlier.set(old, ended);
      server = listen(listeningAt);
    },
    serve: (next) => {
      app = next;
    },
    stop: async (isForced) => {
      const all = [server, ...earlier.keys()];
      const end = (): void => {
        for (const one of all) void one.stop(true);
      };
      const ended = Promise.all([server.stop(isForced), ...earlier.values()]);
      if (isForced) end();
      // A connection on which only the beginning of a request came would hold up the end.
      const look = setInterval(() => {
        if (all.every(({ pendingRequests }) => pendingRequests === 0)) end();
      }, IDLE_MS);
      await ended;
      clearInterval(look);
    },
  };
}

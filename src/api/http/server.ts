import type { PortBudget } from "../../base/index.ts";
import { watchConnections } from "./budget/connection-watch.ts";
import { socketProblemAt } from "./budget/kernel-sockets.ts";
import { OpenRequests } from "./budget/open-requests.ts";
import { isCaRemoved } from "./ca-bundle.ts";
import { Drain } from "./drain.ts";
import type { App } from "./listener.ts";
import { Receiver } from "./receiver.ts";
import { RenewableServer, type Listen } from "./renewable-server.ts";

/** A backup may be that large; every other route stops reading far earlier. */
const BODY_BYTES_MAX = 64 * 1024 ** 3;

/** How often a server that stops checks for requests in flight. */
const IDLE_MS = 100;

export interface HttpServer {
  readonly port: number;
  /** From now on, `app` handles all requests. */
  serve(app: App): void;
  /** Uses changed certificates for new connections. It fails no request, unless a CA of client certificates was removed. */
  renewCertificates(): void;
  /**
   * Comes before `stop`, while the node still works: refuses new connections, and serves the open ones until their
   * clients have moved away. A proxy does not repeat a write that it sent on a connection that was just closed.
   * Clients do not count as gone before `handOver` has ended: their writes wait for it, and then all come at once.
   */
  drain?(handOver?: Promise<unknown>): Promise<void>;
  /** A client agent's `drain`, which serves new connections too. `finishDrain` must follow. */
  drainWhileAccepting?(): Promise<void>;
  /** Refuses new connections, and serves the last ones briefly. */
  finishDrain?(): Promise<void>;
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
  /** Called at the start, if this Linux does not let the connections be watched. */
  readonly onUnwatched?: (reason: string) => void;
  /** The idle timeout of connections; at most 255. */
  readonly idleSeconds?: number;
}

/** Listens. @throws Error when the address is taken */
export function startHttpServer(first: App, listening: ListenOptions): HttpServer {
  const { host, port, tls, idleSeconds = 255 } = listening;
  const budgeted = listening.budget && {
    budget: listening.budget,
    requests: new OpenRequests(listening.budget, { requestIP: (request) => servers.current.requestIP(request) }),
  };
  const receiver = new Receiver(first, { idleSeconds, ...budgeted });
  let secure = tls?.();
  let isEnding = false;
  const listen: Listen = (at) =>
    Bun.serve({
      ...(secure === undefined ? {} : { tls: secure }),
      ...at,
      hostname: host,
      fetch: (request, own) =>
        own === servers.current ? receiver.fetch(request, own) : receiver.fetchLast(request, own),
      development: false,
      // A host that vanishes closes no connection, so only this time-out does.
      idleTimeout: idleSeconds,
      maxRequestBodySize: BODY_BYTES_MAX,
    });
  const servers = new RenewableServer(listen, port, idleSeconds * 1000);
  const { at } = servers;
  const drain = new Drain(receiver, at);
  const unwatch = budgeted && watchConnections({ ...budgeted, at, isPlain: tls === undefined });
  const problem = listening.onUnwatched !== undefined && process.platform === "linux" ? socketProblemAt(at) : undefined;
  if (problem !== undefined) listening.onUnwatched?.(problem);
  return {
    port: at.port,
    renewCertificates: () => {
      if (tls === undefined || isEnding) return;
      const before = secure;
      secure = tls();
      // The clients of a CA that is no longer trusted must not keep their connections.
      if (secure.requestCert === true && isCaRemoved(before?.ca, secure.ca)) servers.replaceAtOnce();
      else servers.replace();
    },
    serve: (next) => {
      receiver.app = next;
    },
    drain: async (handOver) => {
      isEnding = true;
      await drain.closeAndWait(handOver);
    },
    drainWhileAccepting: async () => {
      isEnding = true;
      await drain.waitWhileAccepting(tls !== undefined);
    },
    finishDrain: async () => drain.closeAndServeLast(),
    stop: async (isForced) => {
      isEnding = true;
      const { all } = servers;
      const end = (): void => {
        for (const one of all) void one.stop(true);
      };
      const ended = servers.stop();
      if (isForced) end();
      // A connection on which only the beginning of a request came would hold up the end.
      const look = setInterval(() => {
        if (all.every(({ pendingRequests }) => pendingRequests === 0)) end();
      }, IDLE_MS);
      await ended;
      clearInterval(look);
      unwatch?.();
    },
  };
}

import type { PortBudget } from "../../base/index.ts";
import { watchConnections } from "./budget/connection-watch.ts";
import { kernelSockets, type Address } from "./budget/kernel-sockets.ts";
import { OpenRequests } from "./budget/open-requests.ts";
import type { App } from "./listener.ts";
import { Receiver } from "./receiver.ts";

/** A backup may be that large; every other route stops reading far earlier. */
const BODY_BYTES_MAX = 64 * 1024 ** 3;

/** How often a server that stops checks for requests in flight. */
const IDLE_MS = 100;
/** For connections that are being established when the listener closes. */
const ACCEPT_MS = 20;
/**
 * The drain ends after so many rounds of `IDLE_MS` without a request: at a listener that was hardly used, at one that
 * may have a proxy, and once a request came during the drain. A busy proxy pauses too, while its clients wait for a disk.
 */
const QUIET_ROUNDS = { unused: 1, used: 5, busy: 15 };
const DRAIN_ROUNDS_MAX = 30;
/** A listener that has had fewer requests has no busy proxy. */
const USED_COUNT = 50;

export interface HttpServer {
  readonly port: number;
  /** From now on, `app` handles all requests. */
  serve(app: App): void;
  /** Uses changed certificates for new connections. Requests in flight finish, and the other connections may be closed. */
  renewCertificates(): void;
  /**
   * Comes before `stop`, while the node still works: refuses new connections, and serves the open ones until their
   * clients have moved away. A proxy does not repeat a write that it sent on a connection that was just closed.
   * Clients do not count as gone before `handOver` has ended: their writes wait for it, and then all come at once.
   */
  drain?(handOver?: Promise<unknown>): Promise<void>;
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

/** Listens. @throws Error when the address is taken */
export function startHttpServer(first: App, listening: ListenOptions): HttpServer {
  const { host, port, tls, idleSeconds = 255 } = listening;
  const budgeted = listening.budget && {
    budget: listening.budget,
    requests: new OpenRequests(listening.budget, { requestIP: (request) => server.requestIP(request) }),
  };
  const receiver = new Receiver(first, { idleSeconds, ...budgeted });
  const listen = (at: number): Server => {
    return Bun.serve({
      ...(tls === undefined ? {} : { tls: tls() }),
      hostname: host,
      port: at,
      fetch: (request, own) => receiver.fetch(request, own),
      development: false,
      reusePort: false,
      // A host that vanishes closes no connection, so only this time-out does.
      idleTimeout: idleSeconds,
      maxRequestBodySize: BODY_BYTES_MAX,
    });
  };
  let server = listen(port);
  const listeningAt = server.port ?? port;
  const at = addressOf(server);
  const unwatch = budgeted && watchConnections({ ...budgeted, at, isPlain: tls === undefined });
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
      receiver.app = next;
    },
    drain: async (handOver) => (receiver.count === 0 ? undefined : drain(receiver, at, handOver)),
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
      unwatch?.();
    },
  };
}

/** The address that the host name resolved to. The runtime's types lack it. */
function addressOf(server: Server): Address {
  const bound: unknown = Reflect.get(server, "address");
  const address = typeof bound === "object" && bound !== null && "address" in bound ? String(bound.address) : "";
  return { address, port: server.port ?? 0 };
}

async function drain(receiver: Receiver, at: Address, handOver: Promise<unknown> | undefined): Promise<void> {
  const before = receiver.count;
  await kernelSockets()?.stopListening(at, async () => Bun.sleep(ACCEPT_MS));
  receiver.isDraining = true;
  await handOver;
  const quietRounds = (): number => {
    if (receiver.count < USED_COUNT) return QUIET_ROUNDS.unused;
    return receiver.count === before ? QUIET_ROUNDS.used : QUIET_ROUNDS.busy;
  };
  // Rounds and not a deadline, so that a stall of this process does not pass for silence.
  for (let [rounds, quiet] = [0, 0]; rounds < DRAIN_ROUNDS_MAX && quiet < quietRounds(); rounds += 1) {
    const { count } = receiver;
    await Bun.sleep(IDLE_MS);
    quiet = count === receiver.count ? quiet + 1 : 0;
  }
}

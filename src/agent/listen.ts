import { startHttpServer, STARTING, type HttpServer } from "../api/http/index.ts";
import { codeOf, err, messageOf, ok, type Result } from "../base/index.ts";
import { certificateTokens } from "./certificate-tokens.ts";
import { etcdTls, httpTls, type CertificateFiles } from "./certificates.ts";
import { composeStarting } from "./compose-http.ts";
import type { StartOptions } from "./start-options.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "../api/etcd/index.ts"): typeof import("../api/etcd/index.ts");

const UNWATCHED =
  "Cannot watch the connections of the HTTP port: their limit and deadlines are off, and a certificate renewal or a shutdown may fail requests";

/** Serves the HTTP API on every address of `host`. The error is a sentence for the operator. */
export function listen(options: StartOptions, files: CertificateFiles): Result<HttpServer, string> {
  const { hosts, port, consul, etcd, tls } = options.config;
  const servers: HttpServer[] = [];
  const isPlain = tls.isEnabled && tls.plainPort !== 0;
  const plainHosts = !isPlain ? [] : tls.plainHosts.length > 0 ? tls.plainHosts : hosts;
  const etcdOptions = {
    ...options,
    budget: options.budget.ports.etcd,
    isForwarding: options.config.isClient,
    certificateToken: certificateTokens(options),
  };
  const startEtcd: typeof startHttpServer = (app, listening) =>
    require("../api/etcd/index.ts").startEtcdServer(app, listening, etcdOptions);
  const onUnwatched = (reason: string): void => options.logger.warn(UNWATCHED, { reason });
  const addresses = [
    ...hosts.flatMap((host) => [
      { host, port, secure: httpTls(options, files.http), start: startHttpServer },
      ...(consul.port === 0
        ? []
        : [{ host, port: consul.port, secure: httpTls(options, files.http), start: startHttpServer }]),
      ...(etcd.port === 0 ? [] : [{ host, port: etcd.port, secure: etcdTls(options, files), start: startEtcd }]),
    ]),
    ...plainHosts.map((host) => ({ host, port: tls.plainPort, secure: {}, start: startHttpServer })),
  ];
  for (const { host, port: wanted, secure, start } of addresses) {
    // With port 0 the system chooses a port for the first address. The other addresses use the same one.
    const at = wanted === 0 ? (servers[0]?.port ?? 0) : wanted;
    try {
      // Respond from the start: a node that waits for a cluster is alive, and can say what it is waiting for.
      const waiting = composeStarting(() => STARTING, options.config);
      const budget = options.budget.ports[start === startEtcd ? "etcd" : "http"];
      const listening = { host, port: at, budget, ...secure, ...(servers.length === 0 ? { onUnwatched } : {}) };
      const server = start(waiting, listening);
      servers.push(server);
      (start === startEtcd ? files.etcd : files.http)?.onChange(() => server.renewCertificates());
    } catch (cause) {
      for (const server of servers) void server.stop(true);
      return err(`Cannot listen on ${host}:${at}: ${reasonOf(cause)}`);
    }
  }
  return ok(together(servers, port));
}

function reasonOf(cause: unknown): string {
  const code = codeOf(cause);
  if (code === "EADDRINUSE") return "another program uses this port. Stop it, or set another port";
  return messageOf(cause);
}

/** Combines the listeners of one application. */
function together(servers: readonly HttpServer[], port: number): HttpServer {
  return {
    port: servers[0]?.port ?? port,
    serve: (app) => {
      for (const server of servers) server.serve(app);
    },
    renewCertificates: () => {
      for (const server of servers) server.renewCertificates();
    },
    drain: async (handOver) => {
      await Promise.all(servers.map(async (server) => server.drain?.(handOver)));
    },
    // etcd's port has only the drain of a server. The HTTP listeners accept connections until that has ended too.
    drainWhileAccepting: async () => {
      await Promise.all(servers.map(async (server) => server.drainWhileAccepting?.() ?? server.drain?.()));
    },
    finishDrain: async () => {
      await Promise.all(servers.map(async (server) => server.finishDrain?.()));
    },
    stop: async (isForced) => {
      await Promise.all(servers.map(async (server) => server.stop(isForced)));
    },
  };
}

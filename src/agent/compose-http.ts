import type { Clock } from "../base/index.ts";
import { isLoopback, type Config } from "../config/index.ts";
import { CONSUL_API, registrationDenial } from "../consul/index.ts";
import { etcdApi } from "../etcd/index.ts";
import {
  allowOrigins,
  answerForwarded,
  audited,
  Cors,
  createApp,
  createStartingApp,
  guard,
  nativeApi,
  RateLimit,
  refuseForeignHosts,
  RouteTable,
  WaitingLimit,
  type Api,
  type App,
  type AuditLine,
  type Endpoint,
  type HttpDeps,
  type RequestMetrics,
  type Waiting,
  reportingNames,
} from "../http/index.ts";
import { followerWrites } from "./follower-writes.ts";
import type { HeldMachines } from "./hold-machines.ts";
import { PAGE_API } from "./page-api.ts";
import type { Peers } from "./peers.ts";

export interface HttpParts {
  readonly config: Config;
  readonly peers: Peers | undefined;
  readonly machines?: Pick<HeldMachines, "hub">;
  readonly requests: RequestMetrics;
  /** Undefined: no audit log is kept. */
  readonly audit: ((line: AuditLine) => void) | undefined;
}

/** All APIs of the agent. A new one gets its place here, and its promises a test in `test/api/every-api.test.ts`. */
export function apisOf(config: Config): readonly Api[] {
  const { acl, etcd, hasSwagger, hasUi } = config;
  const native = nativeApi({ isMetricsPublic: acl.isMetricsPublic, hasSwagger, hasUi });
  return [native, CONSUL_API, ...(etcd.port === 0 ? [] : [etcdApiOf(config)]), ...(hasUi ? [PAGE_API] : [])];
}

function etcdApiOf({ etcd, tls }: Config): Api {
  return etcdApi({ port: etcd.port, isSecure: tls.isEnabled });
}

/** The whole HTTP application: the APIs, and the guards before them. */
export function composeHttp(
  given: Omit<HttpDeps, "handsOver">,
  { config, peers, machines, requests, audit }: HttpParts,
): App {
  const { clock, logger, replica } = given;
  const table = new RouteTable(apisOf(config), requests);
  const { apis } = table;
  /** `machine`: the one whose clients ask. */
  const noted = (app: App, machine?: string): App => {
    if (audit === undefined) return app;
    const write = (line: AuditLine): void => audit(machine === undefined ? line : { ...line, address: machine });
    return audited(app, { ...given, apis, write });
  };
  const guarded = (app: App): App => withGuards(noted(app), apis, { config, clock });
  const alone = { ...given, handsOver: () => false };
  if (peers === undefined) return guarded(createApp(alone, table, requests));
  const { forwarding } = peers;
  const deps = { ...alone, askServer: forwarding.ask.bind(forwarding) };
  // Requests that other nodes forward go to this application. It never forwards them again.
  // They may come from a server or a machine that answers etcd's clients, while this one does not.
  const inner = config.etcd.port === 0 ? new RouteTable([...apis, etcdApiOf(config)], requests) : table;
  const served = reportingNames(createApp(deps, inner, requests));
  forwarding.serve(async (request) => answerForwarded((forwarded) => served.fetch(forwarded), request));
  const facing = { ...deps, askLeader: forwarding.forward.bind(forwarding) };
  // Clients of a machine cannot be sent to another server. What they say of "this node" means their machine.
  const ofMachine = { ...facing, handsOver: () => true };
  machines?.hub?.serveRequests(
    (name) => reportingNames(noted(createApp({ ...ofMachine, ownNodeName: () => name }, inner, requests), name)).fetch,
    async (secret, command) => registrationDenial(ofMachine, secret, command),
  );
  const handsOver = followerWrites({ config, logger, status: replica.status.bind(replica) });
  return guarded(createApp({ ...facing, handsOver }, table, requests));
}

/** The HTTP application of a machine that is no server. `answerOf` gives the answer of each route. */
export function composeForMachine(
  deps: HttpDeps,
  parts: Pick<HttpParts, "config" | "requests" | "audit"> & { readonly answerOf: AnswerOf },
): App {
  const { config, requests, audit, answerOf } = parts;
  const apis = apisOf(config).map(({ keys, ...api }): Api => ({
    ...api,
    // A machine writes no keys itself. It has none either, so that every read takes the route.
    ...(keys === undefined ? {} : { keys: { path: keys.path, matches: keys.matches, show: keys.show } }),
    addRoutes: (routes) =>
      api.addRoutes({
        add: (method, path, endpoint, described) =>
          routes.add(method, path, { ...endpoint, answer: answerOf(method, path, endpoint) }, described),
        described: routes.described,
      }),
  }));
  const table = new RouteTable(apis, requests);
  const app = createApp(deps, table, requests);
  const noted = audit === undefined ? app : audited(app, { ...deps, apis: table.apis, write: audit });
  return withGuards(noted, table.apis, { config, clock: deps.clock });
}

export type AnswerOf = (method: string, path: string, endpoint: Endpoint) => Endpoint["answer"];

function withGuards(
  app: App,
  apis: readonly Api[],
  { config, clock }: { readonly config: Config; readonly clock: Clock },
): App {
  const cors = new Cors(config.corsOrigins);
  const limit = new RateLimit(config.rateLimit, clock);
  const waiting = new WaitingLimit(config.limits);
  return forOwnHosts(guard(app, { apis, cors, limit, waiting }), apis, config);
}

/** Answers while there is no node to compose an application on. Pages may hear of it, too. */
export function composeStarting(waiting: () => Waiting, config: Config): App {
  const apis = apisOf(config);
  return forOwnHosts(allowOrigins(createStartingApp(waiting, apis), new Cors(config.corsOrigins)), apis, config);
}

function forOwnHosts(app: App, apis: readonly Api[], { acl, hosts, httpAdvertiseAddress, corsOrigins }: Config): App {
  if (acl.isEnabled || corsOrigins.includes("*") || !hosts.every(isLoopback)) return app;
  const named = [httpAdvertiseAddress, ...corsOrigins].map((address) =>
    address.includes("://") ? address : `http://${address}`,
  );
  const names = named.flatMap((url) => (URL.canParse(url) ? [new URL(url).hostname] : []));
  return refuseForeignHosts(app, { apis, names });
}

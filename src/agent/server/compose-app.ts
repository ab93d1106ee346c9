import { registrationDenial } from "../../api/consul/index.ts";
import {
  audited,
  createApp,
  reportingNames,
  RouteTable,
  type App,
  type AuditLine,
  type RequestMetrics,
} from "../../api/http/index.ts";
import { answerForwarded, type Context } from "../../app/index.ts";
import type { Config } from "../../config/index.ts";
import { apisOf, etcdApiOf, withGuards } from "../compose-http.ts";
import type { HeldMachines } from "./client-agents/accept.ts";
import { followerWrites } from "./follower-writes.ts";
import type { Peers } from "./peers.ts";

export interface HttpParts {
  readonly config: Config;
  readonly peers: Peers | undefined;
  readonly machines?: Pick<HeldMachines, "hub">;
  readonly requests: RequestMetrics;
  /** Undefined: no audit log is kept. */
  readonly audit: ((line: AuditLine) => void) | undefined;
}

/** The whole HTTP application: the APIs, and the guards before them. */
export function composeHttp(
  given: Omit<Context, "handsOver">,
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

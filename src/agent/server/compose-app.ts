import { createApp, type App, type AuditLog, type RequestMetrics } from "../../api/http/index.ts";
import { FROM_PEER, handleForwarded, registrationDenial, type ServerContext } from "../../app/index.ts";
import type { Config } from "../../config/index.ts";
import { apisOf, certificateUsersOf, etcdApiOf, forOwnHosts, guardsOf } from "../compose-http.ts";
import type { UnsetAclGuard } from "./acl/unset-acl-guard.ts";
import type { ClientAgents } from "./client-agents/accept.ts";
import type { Peers } from "./peers.ts";
import type { DetourEnds } from "./forwarding/start-detour.ts";

export interface HttpParts {
  readonly config: Config;
  readonly peers: Peers | undefined;
  readonly machines?: Pick<ClientAgents, "hub">;
  readonly detour?: DetourEnds | undefined;
  readonly aclGuard: Pick<UnsetAclGuard, "guarded">;
  readonly requests: RequestMetrics;
  /** Undefined: no audit log is kept. */
  readonly audit: AuditLog | undefined;
}

/** The HTTP application of a server. It also handles the requests that peers and client agents forward. */
export function composeHttp(
  context: ServerContext,
  { config, peers, machines, detour, aclGuard, requests, audit }: HttpParts,
): App {
  const apis = apisOf(config);
  // Other nodes may serve etcd's API although this one does not.
  const isEtcdForOthers = peers !== undefined && config.etcd.port === 0;
  const forOthers = isEtcdForOthers ? [{ ...etcdApiOf(config), isForwardedOnly: true } as const] : [];
  const app = createApp(context, {
    apis: [...apis, ...forOthers],
    requests,
    execute: aclGuard.guarded((endpoint, incoming) => endpoint.handle(context, incoming)),
    guards: guardsOf(config, context.clock),
    audit,
    sendToLeader: detour?.sender.send.bind(detour.sender),
  });
  if (detour !== undefined) detour.receiver.fetch = app.fetchForwarded;
  peers?.forwarding.serve(async (forwarded) =>
    handleForwarded((request) => app.fetchForwarded(request, FROM_PEER), forwarded),
  );
  machines?.hub?.serveRequests(
    (node) => (request) => app.fetchForwarded(request, { kind: "client-agent", node }),
    async (secret, command) => registrationDenial(context, secret, command),
  );
  return { ...forOwnHosts(app, apis, config), ...certificateUsersOf(context, config) };
}

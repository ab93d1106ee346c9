import type { StartOptions } from "../start-options.ts";
import { AclCache, permissionsFile } from "./acl-cache.ts";
import { whyUnprotected } from "./cluster-info.ts";
import { NORMAL_AGE_MS, type Link } from "./link.ts";
import type { Catalog } from "./open-catalog.ts";
import type { OwnProblems } from "./own-problems.ts";
import { RequestRouter } from "./routing.ts";
import { ServiceHost, type ServiceHostOptions } from "./service-host.ts";
import type { StateFile } from "./state-file.ts";
import { withoutStored } from "./without-stored.ts";
import { WaitingRequests } from "./waiting-requests.ts";

/** The agent's own services, and what decides where and whether a request is served. */
export interface Hosting {
  readonly services: ServiceHost;
  readonly aclFile: StateFile;
  readonly acl: AclCache;
  readonly router: RequestRouter;
  readonly waiting: WaitingRequests;
}

export function hostServices(
  options: StartOptions,
  { cluster, history, cache, node, replica }: Catalog,
  {
    self,
    link,
    metrics,
    agentTls,
    problems,
  }: Pick<ServiceHostOptions, "self" | "metrics" | "agentTls"> & {
    readonly link: Link;
    readonly problems: OwnProblems;
  },
): Hosting {
  const { clock } = options;
  const services = new ServiceHost({
    options,
    metrics,
    self,
    agentTls,
    link,
    cache,
    history,
    catalog: withoutStored(replica.fsm, cache),
    onProblem: (why) => problems.set("machine_not_synced", why),
    onDiskProblem: (why) => problems.set("machine_disk", why),
    onServiceProblems: (found) => problems.setServices(found),
  });
  const aclFile = permissionsFile(options);
  const acl = new AclCache({
    states: [replica.fsm, services.own.fsm],
    link,
    catalog: cache,
    // The cache's time is that much behind the clock.
    graceEnd: () => clock.now() + Math.max(0, cluster.access.staleMsMax - NORMAL_AGE_MS),
    file: aclFile,
  });
  const leader = (): typeof node.leaderAddress => node.leaderAddress;
  const waiting = new WaitingRequests();
  const router = new RequestRouter({
    clock,
    waiting,
    link,
    leader,
    isUnprotected: () => whyUnprotected(options, cluster) !== undefined,
    cache,
    acl,
    access: cluster.access,
    services,
  });
  return { services, aclFile, acl, router, waiting };
}

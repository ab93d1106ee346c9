// The systems of `bun run bench requests`, as its load generator reaches them.
import { realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { GoFlags } from "../conformance/etcd/go-client.ts";
import { temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { SickDisk } from "../e2e/sick-disk.ts";
import type { Cluster, Inside } from "./cluster.ts";
import { createNarrowToken, startConsulCluster, type ClientAgent } from "./consul-cluster.ts";
import type { Contender } from "./contest.ts";
import { ETCD_NEIGHBOUR, startEtcdCluster } from "./etcd-cluster.ts";
import { startClientAgent, startKonsulCluster } from "./konsul-cluster.ts";
import { options } from "./options.ts";
import { CONSUL_NEIGHBOUR_WRITE, ETCD_NEIGHBOUR_WRITE, type Step } from "./request-rows.ts";
import { FEATURES } from "./rivals.ts";
import type { Running } from "./running.ts";
import type { Access } from "./systems.ts";

export interface Target extends Pick<Contender, "name" | "pids" | "term"> {
  readonly flags: (steps: readonly Step[], isCached?: boolean) => Promise<GoFlags>;
  readonly neighbour: () => Promise<Neighbour>;
}

/** The write of another application, with its login for etcd's API or its token for Consul's. */
export interface Neighbour {
  readonly write: Step & { readonly target: string };
  readonly user?: string;
  readonly token?: string;
}

export interface Build {
  readonly name: string;
  readonly executable: string;
}

/** The disks of `--sync-delay`. Each server has its own, so that no sync waits for another server's. */
export class SlowSyncs {
  readonly #disks: SickDisk[] = [];

  readonly inside: Inside = (directory) => {
    if (!options.syncDelayMs) return [];
    const resolved = join(realpathSync(dirname(directory)), basename(directory));
    const disk = new SickDisk(resolved, temporaryFolder(), "syncs");
    this.#disks.push(disk);
    return disk.inside;
  };

  begin(): void {
    for (const disk of this.#disks) disk.slow("syncs", options.syncDelayMs);
  }
}

export async function startKonsulForGrpc({ name, executable }: Build, inside: Inside): Promise<Target> {
  const cluster = await startKonsulCluster([...FEATURES, "etcd port"], executable, inside);
  const token = await createNarrowToken(await cluster.leader(), cluster.admin, "neighbour");
  return grpcTarget(name, cluster, `neighbour:${token}`);
}

export async function startEtcd(inside: Inside): Promise<Target> {
  return grpcTarget("etcd", await startEtcdCluster(options.isSecured, inside), ETCD_NEIGHBOUR);
}

export async function startKonsulForHttp({ name, executable }: Build, inside: Inside): Promise<Target> {
  const cluster = await startKonsulCluster(FEATURES, executable, inside);
  const [dnsPort] = freePorts(1);
  const { url, child } = await startClientAgent(cluster, 1, dnsPort);
  const { ca } = await cluster.clientFlags();
  const target = await httpTarget(name, { ...cluster, ca }, async () => ({ url, dns: `127.0.0.1:${dnsPort}` }));
  return { ...target, pids: () => [...cluster.pids(), child.pid] };
}

export async function startConsul(inside: Inside): Promise<Target> {
  const cluster = await startConsulCluster(options.isSecured, inside);
  const agentOf = async (isCached: boolean): Promise<ClientAgent> => {
    const agent = isCached ? cluster.cachingAgent : cluster.agent;
    // Konsul's agent is at a follower too.
    await cluster.moveToFollower(agent);
    return agent;
  };
  return httpTarget("consul", { ...cluster, ca: cluster.caFile }, agentOf);
}

function grpcTarget(name: string, cluster: Cluster, neighbourLogin: string): Target {
  return {
    name,
    pids: () => cluster.pids(),
    term: async () => cluster.term(),
    flags: async (steps) => ({
      ...(await cluster.clientFlags()),
      endpoints: cluster.grpcUrls[((await cluster.leaderAt()) + 1) % 3],
      steps: JSON.stringify(steps),
    }),
    neighbour: async () => ({
      write: { ...ETCD_NEIGHBOUR_WRITE, target: cluster.grpcUrls[await cluster.leaderAt()] },
      user: options.isSecured ? neighbourLogin : "",
    }),
  };
}

async function httpTarget(
  name: string,
  servers: Running & { readonly admin: Access; readonly ca: string | number },
  agentOf: (isCached: boolean) => Promise<ClientAgent>,
): Promise<Target> {
  const token = await createNarrowToken(await servers.leader(), servers.admin, "narrow");
  const neighbourToken = await createNarrowToken(await servers.leader(), servers.admin, "neighbour");
  return {
    name,
    pids: () => servers.pids(),
    term: async () => servers.term(),
    flags: async (steps, isCached = false) => {
      const agent = await agentOf(isCached);
      const urls = { leader: await servers.leader(), follower: await servers.follower(), agent: agent.url };
      const placed = steps.map((step) => ({
        ...step,
        target: step.kind.startsWith("dns") ? agent.dns : urls[step.at ?? "leader"],
      }));
      return { ca: servers.ca, token, endpoints: urls.leader, steps: JSON.stringify(placed) };
    },
    neighbour: async () => ({
      write: { ...CONSUL_NEIGHBOUR_WRITE, target: await servers.leader() },
      token: neighbourToken,
    }),
  };
}

// Consul itself, to compare with: three servers, a client agent, and one with its DNS cache on.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { createCertificates, NODES, urlOf, type Inside } from "./cluster.ts";
import { runNodes, type Running } from "./running.ts";
import { sent, type Access } from "./systems.ts";

/** `scripts/test --all` installs conda-forge's. */
const INSTALLED = join(import.meta.dir, "..", "..", ".cache", "consul", "bin", "consul");
const CONSUL = process.env["CONSUL"] ?? Bun.which(INSTALLED) ?? Bun.which("consul");

const ROOT_TOKEN = "00000000-0000-4000-8000-000000000001";
const AGENTS = [...NODES, 3, 4];

export interface ClientAgent {
  readonly url: string;
  readonly dns: string;
}

export interface ConsulCluster extends Running {
  readonly caFile: string;
  readonly admin: Access;
  readonly agent: ClientAgent;
  readonly cachingAgent: ClientAgent;
  /** Consul's agent picks any server, and another one every few minutes. This restarts it until it has a follower. */
  readonly moveToFollower: (agent: ClientAgent) => Promise<void>;
}

/** Undefined: there is none, or the command is Konsul's. */
export function consulVersion(): string | undefined {
  if (CONSUL === null) return undefined;
  const text = Bun.spawnSync([CONSUL, "version"]).stdout.toString();
  return /konsul/i.test(text) ? undefined : text.split("\n")[0];
}

/** Secured: ACLs, TLS on the servers' HTTP ports, and mutual TLS for RPC. */
export async function startConsulCluster(isSecured: boolean, inside?: Inside): Promise<ConsulCluster> {
  const certificates = isSecured ? createCertificates() : undefined;
  const folder = temporaryFolder("consul-bench");
  const free = freePorts(4 * AGENTS.length);
  const ports = AGENTS.map((at) => ({
    http: free[at],
    dns: free[5 + at],
    serf_lan: free[10 + at],
    server: free[15 + at],
  }));
  const hasHttps = (at: number): boolean => isSecured && at < NODES.length;
  const security = certificates && {
    ca_file: certificates.caFile,
    cert_file: certificates.certFile,
    key_file: certificates.keyFile,
    verify_outgoing: true,
    verify_incoming_rpc: true,
    primary_datacenter: "dc1",
    // DNS has no token of its own.
    acl: { enabled: true, default_policy: "deny", tokens: { master: ROOT_TOKEN, default: ROOT_TOKEN } },
  };
  const commands = ports.map((own, at) => {
    const file = join(folder, `n${at}.json`);
    const config = {
      node_name: `consul-${at}`,
      data_dir: join(folder, `n${at}`),
      bind_addr: "127.0.0.1",
      ports: { ...own, serf_wan: -1, ...(hasHttps(at) ? { http: -1, https: own.http } : {}) },
      retry_join: NODES.map((other) => `127.0.0.1:${ports[other].serf_lan}`),
      retry_interval: "1s",
      disable_update_check: true,
      disable_host_node_id: true,
      log_level: "err",
      performance: { raft_multiplier: 1 },
      dns_config: { use_cache: at === AGENTS.at(-1) },
      ...(at < NODES.length ? { server: true, bootstrap_expect: 3 } : {}),
      ...security,
    };
    writeFileSync(file, JSON.stringify(config));
    const wrapper = at < NODES.length ? inside?.(config.data_dir) : undefined;
    return [...(wrapper ?? []), CONSUL ?? "consul", "agent", `-config-file=${file}`];
  });
  const urls = ports.map(({ http }, at) => urlOf(hasHttps(at), http));
  const admin: Access = certificates ? { tls: { ca: certificates.ca }, headers: { "x-consul-token": ROOT_TOKEN } } : {};
  const get = async (url: string) => (await fetch(url, admin)).json();
  const leaderAt = async (): Promise<number | undefined> => {
    const seen = new Set(await Promise.all(urls.map(async (url) => get(`${url}/v1/status/leader`))));
    const at = ports.findIndex(({ server }) => seen.has(`127.0.0.1:${server}`));
    const isWhole = (await get(`${urls[0]}/v1/catalog/nodes`)).length >= AGENTS.length;
    return seen.size === 1 && at >= 0 && isWhole ? at : undefined;
  };
  const term = async (): Promise<number> => Number((await get(`${urls[0]}/v1/agent/self`)).Stats.raft.term);
  const readyPath = "/v1/status/leader";
  const plan = { folder, commands, urls: urls.slice(0, 3), readyPath, tls: admin.tls, leaderAt, term };
  const agentAt = (at: number): ClientAgent => ({ url: urls[at], dns: `127.0.0.1:${ports[at].dns}` });
  const caFile = certificates?.caFile ?? "";
  const running = await runNodes(plan);
  const moveToFollower = async ({ url }: ClientAgent): Promise<void> => {
    while (await isAtLeader(url)) {
      await running.kill(urls.indexOf(url));
      await running.restart(urls.indexOf(url));
      await running.leaderAt();
    }
  };
  return { ...running, caFile, admin, agent: agentAt(3), cachingAgent: agentAt(4), moveToFollower };
}

/** The agent's server answers a stale read itself, and only the leader's last contact is always 0. */
async function isAtLeader(agentUrl: string): Promise<boolean> {
  for (let count = 0; count < 10; count += 1) {
    const { headers } = await fetch(`${agentUrl}/v1/kv/none?stale`);
    if (Number(headers.get("x-consul-lastcontact")) > 0) return false;
    await Bun.sleep(10);
  }
  return true;
}

/**
 * Through Consul's API, of either system: a token for the keys under `k/`, the services `s…` and the nodes `n…`. Its
 * policy is new, so Konsul counts it as an application of its own.
 */
export async function createNarrowToken(url: string, admin: Access, policy: string): Promise<string> {
  if (admin.headers === undefined) return "";
  const prefixes = { key: "k/", service: "s", node: "n" };
  const Rules = Object.entries(prefixes)
    .map(([resource, prefix]) => `${resource}_prefix "${prefix}" { policy = "write" }`)
    .join("\n");
  await sent(`${url}/v1/acl/policy`, { Name: policy, Rules }, admin, "PUT");
  return (await sent(`${url}/v1/acl/token`, { Policies: [{ Name: policy }] }, admin, "PUT")).SecretID;
}

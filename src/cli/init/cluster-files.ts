import { isIP } from "node:net";
import { shellWord } from "../../base/index.ts";
import { bracketed } from "../../config/consul/index.ts";

/** What differs between clusters. */
export interface ClusterPlan {
  /** Addresses or names, without ports. */
  readonly servers: readonly string[];
  readonly loadBalancers: readonly string[];
  /** PEM. */
  readonly ca: string;
  readonly caKey: string;
  readonly serverToken: string;
  readonly clientToken: string;
  readonly managementToken: string;
  readonly managementTokenHash: string;
}

const [API_PORT, PEER_PORT] = [8888, 7000];

export function serverFile(plan: ClusterPlan): string {
  const { servers, loadBalancers } = plan;
  const everywhere = servers.some((host) => isIP(host) === 6) ? "::" : "0.0.0.0";
  return `# The configuration of every server: konsul agent --config server.yaml
# Keep it secret. Whoever has it can join as a server and read all data.

# HTTPS on port ${API_PORT}. For a certificate that browsers trust, add cert_file and key_file under tls.
host: "${everywhere}"
tls:
  enabled: true

raft:
  bind_addr: "${hostPort(everywhere, PEER_PORT)}"
  # Each server finds its own address. Its name is its host name.
  advertise_addr: auto
${servers.length === 1 ? ALONE : TOGETHER}
  bootstrap_expect: ${servers.length}
  join_addresses: ${joinAddresses(plan)}
  join_tokens: ${listOf([plan.serverToken])}

agents:
  # Admits client agents, and no server.
  join_tokens: ${listOf([plan.clientToken])}

autopilot:
  # A server that is down for a long repair stays a member.
  min_quorum: ${servers.length}

acl:
  enabled: true
  default_policy: deny
  # The token itself is only in admin.env.
  initial_management_token_hash: "${plan.managementTokenHash}"
  # Creates the policies read-only, operator, monitoring and backup.
  initial_policies: true

${DNS}

audit:
  # audit.log in the data directory.
  enabled: true

# Servers issue and renew their own certificates and the client agents' with this CA, which does not expire.
auto_tls:
  # Further names in each server's certificate, such as a load balancer's.
  names: ${listOf(loadBalancers)}
  ca: ${block(plan.ca)}
  ca_key: ${block(plan.caKey)}
`;
}

export function clientFile(plan: ClusterPlan): string {
  return `# The configuration of every client agent: konsul agent --config client.yaml
# Keep it secret. Whoever has it can join as a client agent and read the catalog, but no keys.

client: true

# Applications on this host call http://127.0.0.1:${API_PORT}, each with its own token.
host: 127.0.0.1

raft:
  join_addresses: ${joinAddresses(plan)}
  join_tokens: ${listOf([plan.clientToken])}

acl:
  enabled: true

${DNS}

audit:
  # audit.log in the data directory.
  enabled: true

# The agent verifies the servers with this CA, and gets its certificate from them.
auto_tls:
  ca: ${block(plan.ca)}
`;
}

export function adminFile({ servers, ca, managementToken }: ClusterPlan): string {
  const urls = servers.map((host) => `https://${hostPort(host, API_PORT)}`);
  return `# Points the CLI at the cluster: . admin.env
# Keep it secret. Its token has all permissions.

export KONSUL_HTTP_ADDR=${shellWord(urls.join(","))}
export KONSUL_TOKEN=${managementToken}
# For curl, Prometheus or a browser: echo "$KONSUL_CA_CERT" > ca.pem
export KONSUL_CA_CERT='${ca.trim()}'
`;
}

export function newJoinToken(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("hex");
}

const TOGETHER = "  # The cluster starts when so many servers have met. Later ones join it with this file.";
const ALONE = `  # Before you add servers, list them all here and raise this number, on every server. Otherwise this one starts
  # a second cluster if it loses its disk.`;

const DNS = `dns:
  # DNS on port 8600 resolves every service for whoever reaches it. The HTTP API shows nothing without a token.
  permissions: all
  host: 127.0.0.1`;

function joinAddresses({ servers }: ClusterPlan): string {
  return listOf(servers.map((host) => hostPort(host, PEER_PORT)));
}

function hostPort(host: string, port: number): string {
  return `${bracketed(host)}:${port}`;
}

function listOf(texts: readonly string[]): string {
  return `[${texts.map((text) => JSON.stringify(text)).join(", ")}]`;
}

function block(pem: string): string {
  return `|\n${pem.trim().replaceAll(/^/gm, "    ")}`;
}

import { isIP } from "node:net";
import { shellWord } from "../../base/index.ts";
import { bracketed } from "../../config/consul/index.ts";

/** What differs between clusters. */
export interface ClusterPlan {
  /** Undefined: the default. */
  readonly datacenter: string | undefined;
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
  readonly backup: BackupPlan | undefined;
  readonly hasEtcdPort: boolean;
}

export interface BackupPlan {
  readonly url: string;
  readonly key: string;
  readonly isDirectory: boolean;
}

const [API_PORT, PEER_PORT, ETCD_PORT] = [8888, 7000, 2379];

export function serverFile(plan: ClusterPlan): string {
  const { servers, loadBalancers } = plan;
  const everywhere = servers.some((host) => isIP(host) === 6) ? "::" : "0.0.0.0";
  return `# The configuration of every server: konsul agent --config server.yaml
# Keep it secret. Whoever has it can join as a server and read all data.
${datacenterSection(plan)}
# HTTPS on port ${API_PORT}. For a certificate that browsers trust, add cert_file and key_file under tls.
host: "${everywhere}"
tls:
  enabled: true
${etcdSection(plan, "etcd's API, with the same addresses and certificate.", ETCD_CERTIFICATES)}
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
  # Creates the policies read-only, daily-work, operator, monitoring and backup.
  initial_policies: true

${DNS}

audit:
  # audit.log in the data directory.
  enabled: true
${plan.backup === undefined ? "" : backupSection(plan.backup)}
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
${datacenterSection(plan)}
client: true

# Applications on this host call http://127.0.0.1:${API_PORT}, each with its own token.
host: 127.0.0.1
${etcdSection(plan, `etcd's API at http://127.0.0.1:${ETCD_PORT}.`)}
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
  return `# Points the CLI at the cluster: . admin.env
# Keep it secret. Its token has all permissions.

export KONSUL_HTTP_ADDR=${shellWord(urlsOf(servers, API_PORT))}
export KONSUL_TOKEN=${managementToken}
# For curl, Prometheus or a browser: echo "$KONSUL_CA_CERT" > ca.pem
export KONSUL_CA_CERT='${ca.trim()}'
`;
}

/** Where etcd's clients reach the servers, and the client agent of their host. */
export function etcdEndpoints({ servers }: ClusterPlan): { readonly servers: string; readonly local: string } {
  return { servers: urlsOf(servers, ETCD_PORT), local: `http://127.0.0.1:${ETCD_PORT}` };
}

export function newJoinToken(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("hex");
}

const TOGETHER = "  # The cluster starts when so many servers have met. Later ones join it with this file.";
const ALONE = `  # Before you add servers, list them all here and raise this number, on every server. Otherwise this one could
  # start a second cluster if it loses its disk.`;

const DNS = `dns:
  # DNS on port 8600 resolves every service for whoever reaches it. The HTTP API shows nothing without a token.
  permissions: all
  host: 127.0.0.1
  # BIND rejects larger responses. Set 0 if a program must list all instances of a larger service through DNS.
  max_addresses: 100
  max_srv_records: 100`;

const ETCD_CERTIFICATES = `
  # For clients that have only a certificate, such as Kubernetes: konsul tls ca create, konsul tls cert create --client
  # client_auth: optional
  # ca_file: /etc/konsul/etcd-clients-ca.pem
  # certificate_tokens: [kube-apiserver=/etc/konsul/kube-apiserver.token]`;

const S3_ACCESS = `  # Credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, unless you choose one of these:
  # s3.credentials_file: /etc/konsul/s3-credentials
  # s3.credentials: aws
  # The bucket's region, and the address of a service other than AWS:
  # s3.region: us-east-1
  # s3.endpoint: https://minio.example.com:9000`;

const DIRECTORY_ACCESS = `  # The directory must exist and be shared by all servers. Use one below the mount point, which also exists unmounted.
  # With systemd, add one below /var/lib to the unit's ReadWritePaths.`;

function datacenterSection({ datacenter }: ClusterPlan): string {
  if (datacenter === undefined) return "";
  return `
# The name of the cluster. It must be the same in server.yaml and client.yaml.
datacenter: ${JSON.stringify(datacenter)}
`;
}

function etcdSection({ hasEtcdPort }: ClusterPlan, comment: string, more = ""): string {
  if (!hasEtcdPort) return "";
  return `
# ${comment} The password of any user is a token.
etcd:
  port: ${ETCD_PORT}${more}
`;
}

function backupSection({ url, key, isDirectory }: BackupPlan): string {
  return `
# The leader ships every write to this store within seconds, encrypted.
backup:
  url: ${JSON.stringify(url)}
${isDirectory ? DIRECTORY_ACCESS : S3_ACCESS}
  # Servers that all start with this file and empty disks come back with the data.
  restore_on_bootstrap: true
  # No backup can be read without this key. Keep a copy of this file off the servers.
  key: ${listOf([key])}
`;
}

function joinAddresses({ servers }: ClusterPlan): string {
  return listOf(servers.map((host) => hostPort(host, PEER_PORT)));
}

function urlsOf(servers: readonly string[], port: number): string {
  return servers.map((host) => `https://${hostPort(host, port)}`).join(",");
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

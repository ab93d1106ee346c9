import { readFileSync } from "node:fs";
import { until } from "../../until.ts";
import type { Host, Hosts } from "./hosts.ts";

/** What an HTTP client needs to call a cluster. Without `ca`, the servers' API is plain HTTP. */
export interface Credentials {
  readonly token?: string;
  readonly ca?: string;
}

/** The directory that `konsul init` or `konsul tls rotate` has written. */
export interface ClusterFiles extends Required<Credentials> {
  readonly server: string;
  readonly transition: string;
  readonly client: string;
}

export async function init(hosts: Hosts, servers: readonly Host[], out: string): Promise<ClusterFiles> {
  await hosts.shell(`konsul init --servers ${servers.map(({ address }) => address).join()} --out ${out}`);
  return filesIn(hosts, out);
}

export function filesIn(hosts: Hosts, directory: string): ClusterFiles {
  const path = (name: string): string => hosts.path(`${directory}/${name}`);
  const admin = readFileSync(path("admin.env"), "utf8");
  return {
    server: path("server.yaml"),
    transition: path("server-transition.yaml"),
    client: path("client.yaml"),
    token: /KONSUL_TOKEN=(.+)/.exec(admin)[1],
    ca: /KONSUL_CA_CERT='([^']+)'/.exec(admin)[1],
  };
}

export function joinTokensIn(file: string): readonly string[] {
  return readFileSync(file, "utf8").match(/\b[0-9a-f]{64}(?="\])/g);
}

export interface Reply {
  /** 0: there was no response, and `text` says why. */
  readonly status: number;
  readonly text: string;
}

export async function request(url: string, { token, ca }: Credentials, more: RequestInit = {}): Promise<Reply> {
  const headers = { "X-Konsul-Forward": "true", ...(token === undefined ? {} : { Authorization: `Bearer ${token}` }) };
  try {
    const response = await fetch(url, { headers, ...(url.startsWith("https:") ? { tls: { ca } } : {}), ...more });
    return { status: response.status, text: await response.text() };
  } catch (cause) {
    return { status: 0, text: `${cause.code}: ${cause.message}` };
  }
}

export function apiOf({ address }: Host, { ca }: Credentials): string {
  return `${ca === undefined ? "http" : "https"}://${address}:8888`;
}

/** Waits until the server responds with JSON that `is` accepts, and returns that. */
export async function untilJson(server: Host, credentials: Credentials, path: string, is: (body: any) => unknown) {
  const reply = await until(
    `${path} on ${server.name} satisfies ${String(is)}`,
    async () => request(`${apiOf(server, credentials)}${path}`, credentials),
    { is: ({ status, text }) => status === 200 && is(JSON.parse(text)), everyMs: 250 },
  );
  return JSON.parse(reply.text);
}

/** Waits until these servers are the healthy voters, and these client agents are connected. */
export async function untilWhole(credentials: Credentials, servers: readonly Host[], clients: readonly Host[] = []) {
  for (const server of servers) await untilJson(server, credentials, "/health/ready", Boolean);
  const isWhole = ({ voters, healthy_voters }) => voters === servers.length && healthy_voters === voters;
  await untilJson(servers[0], credentials, "/cluster/status", isWhole);
  await untilJson(servers[0], credentials, "/machines", ({ machines }) =>
    clients.every((client) => machines.some(({ name, state }) => name === client.name && state === "here")),
  );
}

export async function leaderOf(credentials: Credentials, servers: readonly Host[]): Promise<Host> {
  const { leader } = await untilJson(servers[0], credentials, "/cluster/status", (status) => status.leader);
  return servers.find(({ address }) => leader.address === `${address}:7000`);
}

/** Waits until a write through the API at `url` succeeds. */
export async function untilWritten(url: string, credentials: Credentials, key: string, value = "1"): Promise<void> {
  const put = async () => request(`${url}/kv/${key}`, credentials, { method: "PUT", body: value });
  await until(`${url} writes ${key}`, put, { is: ({ status }) => status === 200, everyMs: 250 });
}

/** A client agent's API listens on its host's address, where this process can call it. */
export const EXPOSED = { KONSUL_HOST: "0.0.0.0" };

export function exposedApiOf(client: Host): string {
  return apiOf(client, {});
}

// Three servers of Konsul or of etcd for etcd's client, in plain text or with TLS and access control.
import { join } from "node:path";
import { goCase, type GoFlags } from "../conformance/etcd/go-client.ts";
import { ETCD } from "../conformance/etcd/server.ts";
import { KONSUL, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { runNodes, type Running } from "./running.ts";

const NODES = [0, 1, 2];
const ROOT_TOKEN = "00000000-0000-4000-8000-000000000001";

export interface EtcdServers {
  readonly name: string;
  readonly running: Running;
  /** For a client of the leader. With access control, it may read and write the keys that begin with `k`. */
  readonly clientFlags: () => Promise<GoFlags>;
}

export async function startKonsulServers(isSecure: boolean): Promise<EtcdServers> {
  const folder = temporaryFolder("konsul-bench");
  const ports = freePorts(12);
  const tls = isSecure ? createCertificates(folder) : undefined;
  const commands = NODES.map((at) => [
    KONSUL,
    "agent",
    `--node-id=node-${at}`,
    `--data-dir=${join(folder, `n${at}`)}`,
    `--etcd-port=${ports[3 + at]}`,
    `--raft-bind-addr=127.0.0.1:${ports[6 + at]}`,
    `--join=${NODES.map((other) => `127.0.0.1:${ports[6 + other]}`).join()}`,
    "--bootstrap-expect=3",
    "--dns-port=0",
    "--log-level=warn",
    ...(tls === undefined
      ? [`--port=${ports[at]}`]
      : [
          `--port=${ports[9 + at]}`,
          `--tls-plain-port=${ports[at]}`,
          "--tls-enabled",
          `--tls-cert-file=${tls.cert}`,
          `--tls-key-file=${tls.key}`,
          "--acl-enabled",
          `--acl-initial-management-token=${ROOT_TOKEN}`,
        ]),
  ]);
  const urls = NODES.map((at) => `http://127.0.0.1:${ports[at]}`);
  const ask = async (method: string, path: string, body?: object) =>
    json(method, `${urls[0]}${path}`, body, ROOT_TOKEN);
  const leaderAt = async (): Promise<number | undefined> => {
    const { state, voters, leader } = await ask("GET", "/cluster/status");
    return state === "healthy" && voters === 3 ? Number(leader.id.split("-")[1]) : undefined;
  };
  const term = async (): Promise<number> => (await ask("GET", "/health")).raft.term;
  const running = await runNodes({ folder, commands, urls, readyPath: "/health/ready", leaderAt, term });
  let access = {};
  if (tls !== undefined) {
    await ask("PUT", "/acl/policies/app", {
      rules: [{ resource: "kv", prefix: "k", capabilities: ["read", "write"] }],
    });
    access = { ca: tls.ca, user: `app:${(await ask("POST", "/acl/tokens", { policies: ["app"] })).secret}` };
  }
  const clientFlags = async () => ({ endpoints: urlOf(isSecure, ports[3 + (await running.leaderAt())]), ...access });
  return { name: "konsul", running, clientFlags };
}

export async function startEtcdServers(isSecure: boolean): Promise<EtcdServers> {
  const folder = temporaryFolder("etcd-bench");
  const ports = freePorts(9);
  const tls = isSecure ? createCertificates(folder) : undefined;
  const urls = NODES.map((at) => urlOf(false, ports[at]));
  const peerUrl = (at: number): string => urlOf(false, ports[6 + at]);
  const commands = NODES.map((at) => [
    ETCD ?? "etcd",
    `--name=n${at}`,
    `--data-dir=${join(folder, `n${at}`)}`,
    `--listen-client-urls=${urlOf(isSecure, ports[3 + at])}`,
    `--advertise-client-urls=${urlOf(isSecure, ports[3 + at])}`,
    // With HTTP on a port of its own, etcd serves gRPC by its fastest path, also with TLS.
    `--listen-client-http-urls=${urls[at]}`,
    `--listen-peer-urls=${peerUrl(at)}`,
    `--initial-advertise-peer-urls=${peerUrl(at)}`,
    `--initial-cluster=${NODES.map((other) => `n${other}=${peerUrl(other)}`).join()}`,
    "--log-level=error",
    ...(tls === undefined ? [] : [`--cert-file=${tls.cert}`, `--key-file=${tls.key}`]),
  ]);
  const metric = async (url: string, name: string): Promise<number> =>
    Number(new RegExp(`^${name} (\\d+)`, "m").exec(await (await fetch(`${url}/metrics`)).text())?.[1]);
  const leaderAt = async (): Promise<number | undefined> => {
    const at = (await Promise.all(urls.map(async (url) => metric(url, "etcd_server_is_leader")))).indexOf(1);
    return at === -1 ? undefined : at;
  };
  const term = async (): Promise<number> => metric(urls[0], "etcd_server_leader_changes_seen_total");
  const running = await runNodes({ folder, commands, urls, readyPath: "/health", leaderAt, term });
  const access = tls === undefined ? {} : { ca: tls.ca, user: "app:secret" };
  const clientFlags = async () => ({ endpoints: urlOf(isSecure, ports[3 + (await running.leaderAt())]), ...access });
  if (isSecure) await goCase("enable-auth", { ...(await clientFlags()), user: "" });
  return { name: "etcd", running, clientFlags };
}

function urlOf(isSecure: boolean, port: number): string {
  return `${isSecure ? "https" : "http"}://127.0.0.1:${port}`;
}

function createCertificates(folder: string) {
  for (const words of [
    ["ca", "create"],
    ["cert", "create", "--node", "n"],
  ])
    Bun.spawnSync([KONSUL, "tls", ...words], { cwd: folder });
  return { ca: join(folder, "konsul-ca.pem"), cert: join(folder, "n.pem"), key: join(folder, "n-key.pem") };
}

async function json(method: string, url: string, body: object | undefined, token: string) {
  const headers = { "content-type": "application/json", "x-konsul-token": token };
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${url} responded with ${response.status}: ${await response.text()}`);
  return response.json();
}

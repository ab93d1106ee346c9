// One server of Konsul or of etcd with TLS and authentication, for `etcd-costs.ts`. `cleanUp` stops them.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { GoFlags } from "../conformance/etcd/go-client.ts";
import { KONSUL, temporaryFolder, tracked } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";

const ROOT_TOKEN = "00000000-0000-4000-8000-000000000001";

/** Its user may read and write all keys and hold leases, but is no administrator. */
export interface SecuredServer {
  readonly name: string;
  readonly pid: number;
  /** For Go's client. */
  readonly flags: GoFlags;
  /** A call by JSON, with its path below `/v3/`. */
  readonly post: (path: string, body: object) => Promise<object>;
}

export async function startSecuredKonsul(name: string, executable: string): Promise<SecuredServer> {
  const { folder, ca, cert, key } = createCertificates();
  const [etcdPort, port] = freePorts(2);
  const pid = spawn([
    executable,
    "agent",
    `--data-dir=${join(folder, "data")}`,
    `--etcd-port=${etcdPort}`,
    `--port=${port}`,
    "--dns-port=0",
    "--log-level=error",
    "--tls-enabled",
    `--tls-cert-file=${cert}`,
    `--tls-key-file=${key}`,
    "--acl-enabled",
    `--acl-initial-management-token=${ROOT_TOKEN}`,
    "--audit-enabled",
  ]);
  const root = jsonClient(`https://127.0.0.1:${port}`, ca, `Bearer ${ROOT_TOKEN}`);
  const rules = [
    { resource: "kv", prefix: "", capabilities: ["read", "list", "write", "delete"] },
    { resource: "session", capabilities: ["read", "write"] },
  ];
  await untilServed(async () => root("PUT", "/acl/policies/app", { rules }));
  const { secret } = await root("POST", "/acl/tokens", { policies: ["app"] });
  const endpoints = `https://127.0.0.1:${etcdPort}`;
  const app = jsonClient(endpoints, ca, secret);
  const flags = { endpoints, ca, user: `app:${secret}` };
  return { name, pid, flags, post: async (path, body) => app("POST", `/v3/${path}`, body) };
}

export async function startSecuredEtcd(executable: string): Promise<SecuredServer> {
  const { folder, ca, cert, key } = createCertificates();
  const [endpoints, web, peer] = freePorts(3).map((port, at) => `${at < 2 ? "https" : "http"}://127.0.0.1:${port}`);
  const pid = spawn([
    executable,
    "--name=one",
    `--data-dir=${join(folder, "data")}`,
    `--listen-client-urls=${endpoints}`,
    `--advertise-client-urls=${endpoints}`,
    // With HTTP on a port of its own, etcd serves gRPC by its fastest path.
    `--listen-client-http-urls=${web}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=one=${peer}`,
    "--log-level=fatal",
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    // Clients log in for each connection and stream. At the default cost, that would hide what is measured.
    "--bcrypt-cost=4",
  ]);
  const anybody = jsonClient(web, ca, "");
  await untilServed(async () => anybody("POST", "/v3/kv/range", { key: btoa("a") }));
  for (const name of ["root", "app"]) {
    await anybody("POST", "/v3/auth/user/add", { name, password: "secret" });
    await anybody("POST", "/v3/auth/role/add", { name });
    await anybody("POST", "/v3/auth/user/grant", { user: name, role: name });
  }
  const perm = { permType: "READWRITE", key: btoa("\0"), range_end: btoa("\0") };
  await anybody("POST", "/v3/auth/role/grant", { name: "app", perm });
  await anybody("POST", "/v3/auth/enable", {});
  const { token } = await anybody("POST", "/v3/auth/authenticate", { name: "app", password: "secret" });
  const app = jsonClient(web, ca, token);
  const flags = { endpoints, ca, user: "app:secret" };
  return { name: "etcd", pid, flags, post: async (path, body) => app("POST", `/v3/${path}`, body) };
}

function createCertificates() {
  const folder = temporaryFolder("etcd-costs");
  Bun.spawnSync([KONSUL, "tls", "ca", "create"], { cwd: folder });
  Bun.spawnSync([KONSUL, "tls", "cert", "create", "--node", "n"], { cwd: folder });
  return { folder, ca: join(folder, "konsul-ca.pem"), cert: join(folder, "n.pem"), key: join(folder, "n-key.pem") };
}

function spawn(command: string[]): number {
  return tracked(Bun.spawn(command, { stdout: "ignore", stderr: "inherit" })).pid;
}

async function untilServed(ask: () => Promise<unknown>): Promise<void> {
  await until("the server serves", async () => ask().then(() => "served", String), {
    equals: "served",
    withinMs: 20_000,
  });
}

function jsonClient(url: string, caFile: string, authorization: string) {
  // `fetch` keeps too few connections, and handshakes would hide what is measured.
  const agent = new Agent({ ca: readFileSync(caFile, "utf8"), keepAlive: true, maxFreeSockets: 1000 });
  const headers = { "content-type": "application/json", ...(authorization === "" ? {} : { authorization }) };
  return async (method: string, path: string, body: object) => {
    const [response] = await once(
      request(url + path, { method, headers, agent }).end(JSON.stringify(body)),
      "response",
    );
    const received = await text(response);
    if (response.statusCode >= 300) throw new Error(`${url}${path} responded with ${response.statusCode}: ${received}`);
    return JSON.parse(received);
  };
}

// Three servers of Konsul or of etcd, with client certificates and access control, as docs/reference/programs.md sets them up.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runNodes, type Running } from "../../bench/running.ts";
import { konsul } from "../../cli/command.ts";
import { KONSUL, temporaryFolder } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";

export interface Store extends Running {
  readonly endpoints: readonly string[];
  /** Has `konsul-ca.pem`, and the certificates and keys of `server` and `CLIENT`. */
  readonly folder: string;
}

export const CLIENT = "kube-apiserver-etcd-client";
export const MANAGEMENT_TOKEN = "management-token-of-this-test";
const ALL = [0, 1, 2];
const ROOT = { "x-konsul-token": MANAGEMENT_TOKEN, "content-type": "application/json" };
const RULES = [{ resource: "kv", prefix: "", capabilities: ["read", "list", "write", "delete"] }];

async function prepare() {
  const folder = temporaryFolder("kubernetes");
  await konsul(["tls", "ca", "create"], { cwd: folder });
  for (const name of ["server", CLIENT]) await konsul(["tls", "cert", "create", "--node", name], { cwd: folder });
  const ports = freePorts(12);
  const [client, peer, plain, api] = [0, 3, 6, 9].map((from) => ports.slice(from, from + 3));
  const urls = plain.map((port) => `http://127.0.0.1:${port}`);
  return { folder, client, peer, plain, api, urls, endpoints: client.map((port) => `https://127.0.0.1:${port}`) };
}

async function send(method: string, url: string, body?: object, headers = {}) {
  const response = await fetch(url, {
    method,
    headers,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(10_000),
  });
  if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
  return response.json();
}

export async function startKonsul(): Promise<Store> {
  const { folder, client, peer, plain, api, urls, endpoints } = await prepare();
  writeFileSync(join(folder, "management.token"), MANAGEMENT_TOKEN, { mode: 0o600 });
  const commands = ALL.map((at) => {
    const settings = {
      port: api[at],
      data_dir: `n${at}`,
      "dns.port": 0,
      "limits.disk_reserve_bytes": 0,
      raft: {
        node_id: `node-${at}`,
        bind_addr: `127.0.0.1:${peer[at]}`,
        bootstrap_expect: 3,
        join_tokens: ["secret"],
        join_addresses: peer.map((port) => `127.0.0.1:${port}`),
      },
      acl: { enabled: true, initial_management_token_file: "management.token" },
      tls: {
        enabled: true,
        client_auth: "require",
        ca_file: "konsul-ca.pem",
        cert_file: "server.pem",
        key_file: "server-key.pem",
        plain_port: plain[at],
      },
      etcd: { port: client[at], certificate_tokens: [`${CLIENT}=kubernetes.token`] },
    };
    writeFileSync(join(folder, `n${at}.json`), JSON.stringify(settings), { mode: 0o600 });
    return [KONSUL, "agent", `--config=n${at}.json`];
  });
  const leaderAt = async (): Promise<number | undefined> => {
    const all = await Promise.all(urls.map(async (url) => send("GET", `${url}/cluster/status`, undefined, ROOT)));
    const isStable = all.every(
      ({ failure_tolerance, leader }) => failure_tolerance === 1 && leader?.id === all[0].leader?.id,
    );
    return isStable ? Number(all[0].leader.id.slice("node-".length)) : undefined;
  };
  const running = await runNodes({ folder, commands, urls, readyPath: "/health/ready", leaderAt, term: async () => 0 });
  const leader = await running.leader();
  await send("PUT", `${leader}/acl/policies/kubernetes`, { rules: RULES }, ROOT);
  const { secret } = await send("POST", `${leader}/acl/tokens`, { policies: ["kubernetes"] }, ROOT);
  writeFileSync(join(folder, "kubernetes.token"), secret, { mode: 0o600 });
  // Without a reload, the token file takes effect at its next poll.
  for (const url of urls) await fetch(`${url}/v1/agent/reload`, { method: "PUT", headers: ROOT });
  return { ...running, endpoints, folder };
}

export async function startEtcd(executable: string): Promise<Store> {
  const { folder, peer, urls, endpoints } = await prepare();
  const peers = peer.map((port) => `http://127.0.0.1:${port}`);
  const commands = ALL.map((at) => [
    executable,
    `--name=n${at}`,
    `--listen-client-urls=${endpoints[at]},${urls[at]}`,
    `--advertise-client-urls=${endpoints[at]}`,
    `--listen-peer-urls=${peers[at]}`,
    `--initial-advertise-peer-urls=${peers[at]}`,
    `--initial-cluster=${peers.map((url, of) => `n${of}=${url}`).join()}`,
    ..."--client-cert-auth --trusted-ca-file=konsul-ca.pem --cert-file=server.pem --key-file=server-key.pem".split(" "),
  ]);
  const post = async (path: string, body: object) => send("POST", `${urls[0]}/v3/${path}`, body);
  const leaderAt = async () => ((await post("kv/range", { key: "YQ==" })).header === undefined ? undefined : 0);
  const running = await runNodes({ folder, commands, urls, readyPath: "/health", leaderAt, term: async () => 0 });
  await post("auth/role/add", { name: "root" });
  for (const name of ["root", CLIENT]) {
    await post("auth/user/add", { name, password: "password" });
    await post("auth/user/grant", { user: name, role: "root" });
  }
  await post("auth/enable", {});
  return { ...running, endpoints, folder };
}

/** Stops a server gracefully, and starts it again. */
export async function restart(store: Store, at: number): Promise<void> {
  const pid = store.pidOf(at);
  process.kill(pid, "SIGTERM");
  await until("the server has stopped", async () => !(await Bun.file(`/proc/${pid}/stat`).exists()));
  await store.kill(at);
  await store.restart(at);
  await store.leaderAt();
}

export function authorityOf({ folder }: Store): string {
  return readFileSync(join(folder, "konsul-ca.pem"), "utf8");
}

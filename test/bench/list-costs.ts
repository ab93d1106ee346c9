// What one change and the next read of a list cost a server's main thread: bun test/bench/list-costs.ts INSTANCES [acls]
// Half of the instances belong to one service, and the others to services of five. There are as many keys. ROWS is a
// pattern for the rows to measure, and KONSUL_BIN can name another executable.
import { readFileSync } from "node:fs";
import { encode } from "dns-packet";
import { Konsul } from "../../src/client/konsul.ts";
import { cleanUp, startAgent } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { median, say } from "./bench.ts";

const COUNT = Number(process.argv[2] ?? 100);
const HAS_ACLS = process.argv[3] === "acls";
const ROOT = "5b1f0a52-93c7-4e0d-8a41-27c6d0e9f3b8";
const ROUNDS = { warm: COUNT > 1000 ? 6 : 60, measured: COUNT > 1000 ? 9 : 41 };
const TOKEN_COUNT = 20;

const [dnsPort] = freePorts(1);
const aclFlags = HAS_ACLS ? ["--acl-enabled", `--acl-initial-management-token=${ROOT}`] : [];
const { url, child } = await startAgent(["--dev", `--dns-port=${dnsPort}`, "--dns-permissions=all", ...aclFlags]);
process.on("exit", () => child.kill());

async function send(request: string, body?: unknown, token = ROOT): Promise<string> {
  const [method, path] = request.split(" ");
  const headers = { "content-type": "application/json", "accept-encoding": "identity", "x-consul-token": token };
  const response = await fetch(url + path, {
    method,
    headers: { ...headers, "x-konsul-token": token },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${request}: ${response.status} ${text}`);
  return text;
}

async function register(at: number): Promise<unknown> {
  const Service = at % 2 === 0 ? "web" : `app-${Math.floor(at / 10)}`;
  const [ID, node] = [`${Service}-${at.toString(36)}`, Math.floor(at / 8)];
  const Tags = ["http", `v${at % 3}`, ...(at % 20 === 0 ? ["canary"] : [])];
  return send("PUT /v1/catalog/register", {
    Node: `host-${node}`,
    Address: `127.8.${node >> 8}.${node & 255}`,
    Service: { ID, Service, Port: 8000 + (at % 8), Tags, Meta: { zone: `z${node % 3}`, build: crypto.randomUUID() } },
    Check: { CheckID: ID, Name: "up", ServiceID: ID, Status: at % 50 === 1 ? "critical" : "passing", Output: "200 OK" },
  });
}

async function put(at: number): Promise<unknown> {
  return send(`PUT /kv/team-${at % 7}/app-${at % 97}/setting-${at}`, {
    value: crypto.randomUUID().repeat(1 + (at % 4)),
  });
}

/** Each token has rules of its own, and may read everything. */
async function createToken(at: number): Promise<string> {
  if (!HAS_ACLS) return "";
  const rules = ["key", "service", "node", "query"].map((resource) => `${resource}_prefix "" { policy = "read" }`);
  const Rules = [...rules, `key_prefix "own-${at}/" { policy = "write" }`].join("\n");
  await send("PUT /v1/acl/policy", { Name: `reader-${at}`, Rules });
  return JSON.parse(await send("PUT /v1/acl/token", { Policies: [{ Name: `reader-${at}` }] })).SecretID;
}

async function resolve(name: string): Promise<void> {
  const { promise, resolve: done } = Promise.withResolvers<Buffer>();
  const socket = await Bun.udpSocket({ hostname: "127.0.0.1", socket: { data: (_, answer) => done(answer) } });
  socket.send(encode({ type: "query", id: 1, questions: [{ type: "SRV", name }] }), dnsPort, "127.0.0.1");
  const recordCount = (await promise).readUInt16BE(6);
  socket.close();
  if (recordCount === 0) throw new Error(`${name} has no records`);
}

function mainThreadMs(): number {
  return Number.parseInt(readFileSync(`/proc/${child.pid}/task/${child.pid}/schedstat`, "utf8")) / 1e6;
}

async function measure(name: string, change: (at: number) => Promise<unknown>, read: () => Promise<unknown>) {
  if (!new RegExp(process.env["ROWS"] ?? "").test(name)) return;
  const costs: number[] = [];
  let result: unknown;
  for (let round = -ROUNDS.warm; round < ROUNDS.measured; round += 1) {
    const before = mainThreadMs();
    await change(2 * Math.floor((Math.random() * COUNT) / 2));
    result = await read();
    if (round >= 0) costs.push(mainThreadMs() - before);
  }
  const size = typeof result === "string" ? `${(result.length / 1000).toFixed(0).padStart(7)} KB` : "";
  say(`${name.padEnd(58)}${median(costs).toFixed(2).padStart(8)} ms${size}`);
}

const places = Array.from({ length: COUNT }).keys();
const seed = async (): Promise<void> => {
  for (let at = places.next().value; at !== undefined; at = places.next().value)
    await Promise.all([register(at), put(at)]);
};
await Promise.all(Array.from({ length: 32 }, seed));
const tokens = await Promise.all(Array.from({ length: TOKEN_COUNT }, async (_, at) => createToken(at)));
await send("POST /v1/query", { Name: "web-v1", Service: { Service: "web", Tags: ["v1"], OnlyPassing: true } });

await measure("The change alone", register, async () => undefined);
const OF_SERVICES = ["/services/", "/services/?detail", "/services/web", "/services/web?passing&tag=canary"];
const OF_HEALTH = ["/services/web?detail", "/health/service/web", "/health/checks", "/find?text=127.8.0.1"];
const OF_CONSUL = ["/v1/health/service/web", "/v1/health/state/any", "/v1/catalog/services", "/v1/catalog/nodes"];
for (const path of [...OF_SERVICES, ...OF_HEALTH, ...OF_CONSUL])
  await measure(path, register, async () => send(`GET ${path}`, undefined, tokens[0]));
for (const path of ["/machines", "/cluster/attention"]) await measure(path, register, async () => send(`GET ${path}`));
const OF_KEYS = ["limit=10000", "keys&limit=10000", "folders", "rows", "sizes", "search=setting-77", "ending"];
for (const path of [...OF_KEYS.map((query) => `/kv/?${query}`), "/v1/kv/?recurse", "/v1/kv/?keys"])
  await measure(path, put, async () => send(`GET ${path}`, undefined, tokens[0]));
for (const name of ["web.service.consul", "canary.web.service.consul", "web-v1.query.consul"])
  await measure(`DNS ${name}`, register, async () => resolve(name));

const client = new Konsul({ addresses: [url], token: tokens[0] || undefined });
const changes = client.services.watch("web");
await measure("discover, which watches /services/web", register, async () => changes.next());
await client.close();

const readByAll = (path: string) => async () => {
  for (const token of tokens) await send(`GET ${path}`, undefined, token);
};
if (HAS_ACLS) {
  for (const path of OF_CONSUL) await measure(`${path}, ${TOKEN_COUNT} tokens`, register, readByAll(path));
  await measure(`/v1/kv/?recurse, ${TOKEN_COUNT} tokens`, put, readByAll("/v1/kv/?recurse"));
}
await cleanUp();

// Runs in network and mount namespaces of its own, and prints a line for each caller and name.
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http2";
import { join } from "node:path";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL, launchAgent, temporaryFolder } from "./agent-process.ts";
import { ip, run } from "./network.ts";

const SILENT = ["fd00::1", "10.0.0.1"];
const REFUSING = ["fd00::2", "10.0.0.2"];
/** Only the last address of each name accepts connections. */
const NAMES = {
  "dual-stack.test": ["fd00::1", "10.0.0.9"],
  "two-silent.test": ["fd00::1", "10.0.0.1", "10.0.0.9"],
  "refusing.test": ["fd00::2", "10.0.0.2", "10.0.0.9"],
  "mixed.test": ["fd00::2", "fd00::1", "fd00::9"],
};
const PORTS = { http: 7000, https: 7001, grpc: 7002, udp: 7003, east: 8888 };
const EAST = `http://127.0.0.1:${PORTS.east}`;
const TOKEN = crypto.randomUUID();
const folder = temporaryFolder();

/** Each caller throws unless it reaches the name. `at` is the name's index. */
const CALLERS: Record<string, (name: string, at: number) => Promise<unknown>> = {
  "HTTP check": async (name) => check({ HTTP: `http://${name}:${PORTS.http}/` }),
  "HTTPS check": async (name) => check({ HTTP: `https://${name}:${PORTS.https}/`, TLSSkipVerify: true }),
  "TCP check": async (name) => check({ TCP: `${name}:${PORTS.http}` }),
  "UDP check": async (name) => check({ UDP: `${name}:${PORTS.udp}` }),
  "gRPC check": async (name) => check({ GRPC: `${name}:${PORTS.grpc}` }),
  "HTTP/2 check": async (name) => check({ H2PING: `${name}:${PORTS.grpc}`, H2PingUseTLS: false }),
  "identity provider, HTTP": async (name) => putMethod({ JWKSURL: `http://${name}:${PORTS.http}/` }),
  "identity provider, HTTPS": async (name) =>
    putMethod({ JWKSURL: `https://${name}:${PORTS.https}/`, JWKSCACert: ca.cert }),
  "linked datacenter": link,
  "konsul kv put": async (name) => command("konsul", name, `kv put ${name} 1`),
  "konsul watch": async (name) => command("konsul", name, "watch --prefix app/ --once"),
  "konsul lock": async (name) => command("konsul", name, `lock lock-${name} -- true`),
  "consul kv put": async (name) => command("consul", name, `kv put consul/${name} 1`),
  "consul watch": async (name) => command("consul", name, "watch -type=services"),
  "consul lock": async (name) => command("consul", name, `lock consul-lock/${name} true`),
};

await createHosts();
const ca = await make("CA", undefined);
await startTargets();
await startServer("east", PORTS.east);
symlinkSync(KONSUL, join(folder, "consul"));
symlinkSync(KONSUL, join(folder, "konsul"));
await Promise.all(
  Object.entries(CALLERS).map(async ([caller, reach]) => {
    const outcomes = Object.keys(NAMES).map(async (name, at) => {
      const outcome = await reach(name, at).then(() => "reached", String);
      console.log(`${caller}, ${name}: ${outcome}`);
    });
    await Promise.all(outcomes);
  }),
);
await cleanUp();
process.exit(0);

async function createHosts() {
  ip("link", "set", "lo", "up");
  for (const address of new Set(Object.values(NAMES).flat())) ip("addr", "add", address, "dev", "lo");
  const filter = (address: string, action: string) =>
    run(address.includes(":") ? "ip6tables" : "iptables", ...`--wait -A INPUT -d ${address} ${action}`.split(" "));
  for (const address of SILENT) filter(address, "-j DROP");
  for (const address of REFUSING) {
    filter(address, "-p tcp --syn -j REJECT --reject-with tcp-reset");
    filter(address, `-p udp --dport ${PORTS.udp} -j REJECT`);
  }
  const lines = Object.entries(NAMES).flatMap(([name, addresses]) => addresses.map((one) => `${one} ${name}\n`));
  writeFileSync(join(folder, "hosts"), lines.join(""));
  run("mount", "--bind", join(folder, "hosts"), "/etc/hosts");
  for (const [name, addresses] of Object.entries(NAMES)) {
    const found = (await lookup(name, { all: true })).map(({ address }) => address);
    if (found.join() !== addresses.join()) throw new Error(`The system has another order for ${name}: ${found.join()}`);
  }
}

async function startTargets() {
  const names = Object.keys(NAMES).map((value) => ({ type: "dns" as const, value }));
  const { cert, key } = await make("target", ca, names);
  const fetch = () => Response.json({ keys: [] });
  Bun.serve({ hostname: "::", port: PORTS.http, fetch });
  Bun.serve({ hostname: "::", port: PORTS.https, fetch, tls: { cert, key } });
  const grpc = createServer().listen(PORTS.grpc, "::");
  grpc.on("stream", (stream) => {
    stream.on("error", () => undefined);
    stream.respond({ ":status": 200, "grpc-status": "0" });
    stream.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
  });
  const udp = createSocket("udp6").bind(PORTS.udp);
  udp.on("message", (message, from) => udp.send(message, from.port, from.address));
}

async function startServer(datacenter: string, port: number) {
  const config = join(folder, `${datacenter}.json`);
  const settings = {
    datacenter,
    port,
    dns: { port: 0 },
    host: "::",
    http_advertise_addr: `10.0.0.9:${port}`,
    data_dir: join(folder, datacenter),
    checks: { allow: ["10.0.0.0/24", "fd00::/64"] },
    acl: { enabled: true, default_policy: "allow", initial_management_token: TOKEN },
  };
  writeFileSync(config, JSON.stringify(settings));
  launchAgent(["--config", config]);
  await until(`${datacenter} is ready`, async () =>
    send(`http://127.0.0.1:${port}`, "GET /acl/tokens").catch(() => false),
  );
}

async function send(url: string, request: string, body?: object) {
  const [method, path] = request.split(" ");
  const headers = { "x-konsul-token": TOKEN, "content-type": "application/json" };
  const response = await fetch(`${url}${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return text === "" ? undefined : JSON.parse(text);
}

async function check(target: object) {
  const Name = crypto.randomUUID();
  await send(EAST, "PUT /v1/agent/service/register", { Name, Check: { ...target, Interval: "6s", Timeout: "5s" } });
  const result = async () => (await send(EAST, `GET /v1/health/checks/${Name}`))[0];
  await until("the check passes", result, { is: (one) => one?.Status === "passing" });
}

/** The server fetches the provider's keys before it accepts the method. */
async function putMethod(Config: object) {
  await send(EAST, "PUT /v1/acl/auth-method", {
    Name: crypto.randomUUID(),
    Type: "jwt",
    Config: { ...Config, BoundAudiences: ["konsul"] },
  });
}

async function link(name: string, at: number) {
  const [datacenter, port] = [`west-${at}`, PORTS.east + 1 + at];
  await startServer(datacenter, port);
  const west = `http://127.0.0.1:${port}`;
  const addresses = [`http://${name}:${PORTS.east}`];
  const { invitation } = await send(EAST, `POST /datacenters/${datacenter}/invitation`, { addresses });
  const redeem = async () => send(west, "POST /datacenters", { invitation, addresses: [`http://${name}:${port}`] });
  // The last address gets only a second, which a busy machine may exceed.
  await until("the link exists", async () => redeem().catch(String), { is: (outcome) => typeof outcome !== "string" });
  await until("a read is forwarded", async () => send(west, "GET /v1/catalog/services?dc=east").catch(() => false));
}

async function command(program: string, name: string, line: string) {
  const address = `http://${name}:${PORTS.east}`;
  const env = { PATH: process.env["PATH"], KONSUL_HTTP_ADDR: address, CONSUL_HTTP_ADDR: address };
  const child = Bun.spawn([join(folder, program), ...line.split(" ")], { env, stderr: "pipe", timeout: 60_000 });
  if ((await child.exited) !== 0) throw new Error(await child.stderr.text());
}

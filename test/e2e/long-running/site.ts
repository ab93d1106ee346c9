// A cluster from `konsul init`, with its credentials as files. The leader is the only voter, so that no event causes an
// election. Commands call a follower by HTTPS with a client certificate, or a client agent by HTTP.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { make } from "../../../src/transport/testing/make-certificate.ts";
import { call, openAgent, temporaryFolder, untilCaughtUp, type Settings } from "../../api/agent.ts";
import { settingsIn } from "../../api/init-files.ts";
import { asAdmin, link, startDatacenter, type Site as AdminSite } from "../../api/linked.ts";
import { addLoginMethod } from "../../api/login-method.ts";
import { freePorts } from "../free-ports.ts";
import { until } from "../../until.ts";
import { konsul } from "../../cli/command.ts";

const RULES = `
  key_prefix "" { policy = "write" }
  session_prefix "" { policy = "write" }
  service_prefix "" { policy = "write" }
  node_prefix "" { policy = "write" }
  agent_prefix "" { policy = "read" }
  operator = "read"`;

export type Site = Awaited<ReturnType<typeof startSite>>;
export type Place = Site["places"][number];

export async function startSite() {
  const folder = temporaryFolder();
  const file = (name: string) => join(folder, name);
  const run = async (line: string, environment = {}) => {
    const { code, problems } = await konsul(line.split(" "), { cwd: folder, environment });
    if (code !== 0) throw new Error(`konsul ${line}: ${problems}`);
  };
  await run("init --servers 127.0.0.1 --datacenter west --out prod");
  const adminFile = (directory: string) => readFileSync(file(`${directory}/admin.env`), "utf8");
  const installCa = (directory: string) =>
    writeFileSync(file("ca.pem"), /KONSUL_CA_CERT='([^']+)'/.exec(adminFile(directory))[1]);
  installCa("prod");
  const certificates = await startClientCa(file);
  const { leader, follower, machine } = agentsOf(file);
  await leader.start();
  const west = { url: leader.plainUrl, token: /KONSUL_TOKEN=(\S+)/.exec(adminFile("prod"))[1] };
  const admin = senderAt(west);
  const east = await startDatacenter("east", { "acl.enabled": true });
  await until("the admin's token works", async () => (await asAdmin(west, "GET /datacenters")).status === 200);
  await link(east, west);
  for (const site of [east, west]) await senderAt(site)("PUT /v1/acl/policy", { Name: "app", Rules: RULES });
  const { login } = await addLoginMethod(admin, { bind_type: "policy", bind_name: "app" });
  writeFileSync(file("jwt"), login.bearer_token);
  for (const agent of [follower, machine]) await agent.start();
  const tls = { CA_CERT: file("ca.pem"), CLIENT_CERT: file("cert.pem"), CLIENT_KEY: file("key.pem") };
  const placeAt = (name: string, agent: typeof leader, hasLogin: boolean) => {
    const variables = Object.entries({ ...(agent === follower && tls), HTTP_ADDR: agent.url }).flatMap(
      ([key, value]) => [
        [`KONSUL_${key}`, value],
        [`CONSUL_${key.replace("CA_CERT", "CACERT")}`, value],
      ],
    );
    const own = { CONSUL_HTTP_TOKEN_FILE: file("west.token"), XDG_STATE_HOME: folder };
    return { name, agent, hasLogin, environment: { ...Object.fromEntries(variables), ...own } };
  };
  const places = [placeAt("follower", follower, true), placeAt("client-agent", machine, false)];
  const writeToken = async (site: AdminSite, name: string) =>
    writeFileSync(file(name), (await senderAt(site)("POST /acl/tokens", { policies: ["app"] })).secret);
  const writeTokens = async () => Promise.all([writeToken(west, "west.token"), writeToken(east, "east.token")]);
  const logIn = async () => run(`login --method ${login.auth_method} --bearer-token-file jwt`, places[0].environment);
  await writeTokens();
  await logIn();
  // Like an agent that has been running, the client agent knows the token before the first event.
  await senderAt({ url: machine.plainUrl, token: readFileSync(file("west.token"), "utf8") })("GET /v1/agent/self");
  const agents = { leader, follower, machine };
  return { file, run, installCa, certificates, ...agents, places, west, east, admin, login, writeTokens, logIn };
}

/** Returns the body of a response, which must be a success. */
export function senderAt(site: AdminSite) {
  return async (request: string, body?: unknown) => {
    const response = await asAdmin(site, request, body);
    if (response.status >= 300) throw new Error(`${request}: ${response.text}`);
    return response.body;
  };
}

function agentsOf(file: (name: string) => string) {
  const [first, second] = freePorts(2).map((port) => `127.0.0.1:${port}`);
  const server = { "raft.advertise_addr": "auto", "limits.max_state_bytes": "4MiB" };
  const checking = { "tls.client_auth": "require", "tls.ca_file": file("client-ca.pem") };
  const agentOf = (name: string, config: string, own: Settings) =>
    restartable(file(`prod/${config}`), { "raft.node_name": name, "raft.join_addresses": [first], ...own });
  return {
    leader: agentOf("leader", "server.yaml", { ...server, "raft.bind_addr": first }),
    follower: agentOf("follower", "server.yaml", {
      ...server,
      ...checking,
      "raft.bind_addr": second,
      "raft.bootstrap_expect": 0,
      "raft.non_voter": true,
    }),
    machine: agentOf("machine", "client.yaml", {}),
  };
}

/** An agent that keeps its ports, its data and its last configuration file. The test itself uses its plain port. */
function restartable(firstFile: string, own: Settings) {
  const [port, plainPort] = freePorts(2);
  const isClient = firstFile.endsWith("client.yaml");
  const ports = isClient ? { port: plainPort } : { port, "tls.plain_port": plainPort };
  const fixed = { host: "127.0.0.1", ...ports, "dns.port": 0, data_dir: temporaryFolder() };
  const settingsOf = (config: string) => ({ ...settingsIn(config), ...fixed, ...own });
  const plainUrl = `http://127.0.0.1:${plainPort}`;
  let settings = settingsOf(firstFile);
  let agent: Awaited<ReturnType<typeof openAgent>>;
  return {
    url: isClient ? `http://localhost:${plainPort}` : `https://localhost:${port}`,
    plainUrl,
    start: async () => {
      agent = await openAgent(settings);
      await untilCaughtUp({ url: plainUrl });
    },
    stop: async () => agent.stop({ withinMs: 2000 }),
    reload: async () => agent.reload(),
    install: async (config: string) => agent.reloadWith((settings = settingsOf(config))),
    untilRejected: async (secret: string) =>
      until("the old token is rejected", async () => {
        const { status } = await call(plainUrl, "GET /kv/app/value", undefined, { "x-konsul-token": secret });
        return status === 401;
      }),
  };
}

/** Each certificate has its own CA, as a single one cannot be revoked. */
async function startClientCa(file: (name: string) => string) {
  let issued = 0;
  const issue = async () => {
    const ca = await make(`CA ${(issued += 1)}`, undefined);
    const { cert, key } = await make("app", ca, [{ type: "dns", value: "app" }]);
    const install = () => {
      writeFileSync(file("cert.pem"), cert);
      writeFileSync(file("key.pem"), key);
    };
    return { ca: ca.cert, cert, key, install };
  };
  const first = await issue();
  first.install();
  writeFileSync(file("client-ca.pem"), first.ca);
  return { first, issue };
}

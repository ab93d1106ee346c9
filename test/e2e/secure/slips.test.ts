// Slips of an operator who wants protection. After each, the agent exits with 2, or a stranger gets nothing.
import { chmodSync, mkdirSync, readdirSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { resolverOf } from "../../resolver.ts";
import { until, untilLogged } from "../../until.ts";
import { cleanUp, KONSUL, konsul, startAgent, temporaryFolder, type AgentProcess } from "../agent-process.ts";
import { createNetwork, run, type Network } from "../network.ts";

type Settings = Readonly<Record<string, unknown>>;

const TOKEN = "0123456789abcdef0123456789abcdef";
const PUBLIC = { host: "0.0.0.0" };
const OPEN = { ...PUBLIC, insecure: true };
const ACLS = { ...PUBLIC, "acl.enabled": true };
const CERTIFICATE = { "tls.cert_file": "n.pem", "tls.key_file": "n-key.pem" };
const MUTUAL = { ...CERTIFICATE, "tls.client_auth": "require", "tls.ca_file": "konsul-ca.pem" };
const PEER_FILES = {
  "raft.tls.cert_file": "n.pem",
  "raft.tls.key_file": "n-key.pem",
  "raft.tls.ca_file": "konsul-ca.pem",
};
/** Consul's API responds with 500 where the native one has 503. */
const UNAVAILABLE = [500, 503];

let network: Network;
let folder = "";

/** This process is the stranger, on a host of its own. */
const urlOf = (at: number, scheme = "http"): string => `${scheme}://${network.address(at)}:8888`;
const peerOf = (at: number): string => `${network.address(at)}:7000`;
const first = (): Settings => ({ "raft.bind_addr": peerOf(0), "raft.bootstrap": true, "raft.bootstrap_wait": "0s" });
const joining = (): Settings => ({ "raft.join_addresses": [peerOf(0)], "raft.join_tokens": ["secret"] });
const leading = (): Settings => ({ ...first(), "raft.join_tokens": ["secret"] });
const following = (): Settings => ({ ...joining(), "raft.bind_addr": peerOf(1) });

function writeConfig(at: number, settings: Settings): string {
  const file = join(folder, `${at}.json`);
  const own = { data_dir: `data-${at}`, "raft.node_name": `host-${at}` };
  writeFileSync(file, JSON.stringify({ ...own, ...settings }), { mode: 0o600 });
  return file;
}

async function launch(at: number, settings: Settings, environment = {}): Promise<AgentProcess> {
  const file = writeConfig(at, settings);
  const inside = [...network.inside(at), "env", `--chdir=${folder}`];
  return startAgent([`--config=${file}`], { KONSUL_PORT: "8888", ...environment }, { isReadyAwaited: false, inside });
}

/** Runs a command on an agent's host. */
function local(at: number, ...words: readonly string[]): string {
  return run(...network.inside(at), KONSUL, ...words).trim();
}

async function start(at: number, settings: Settings): Promise<AgentProcess> {
  const agent = await launch(at, settings);
  await untilLogged(agent, "Listening");
  return agent;
}

/** The status of the stranger's request; 0: there was no response. */
async function statusOf(url: string, method = "GET", headers = {}): Promise<number> {
  const response = fetch(url, { method, headers, tls: { rejectUnauthorized: false } });
  return response.then(({ status }) => status).catch(() => 0);
}

async function untilReady(at: number, scheme = "http"): Promise<void> {
  await until("the agent is ready", async () => statusOf(`${urlOf(at, scheme)}/health/ready`), { equals: 200 });
}

/** The statuses of a read, a write and a backup in both APIs, without a token. */
async function strangerGets(at: number): Promise<readonly number[]> {
  const requests = ["GET /kv/a", "GET /v1/kv/a?stale", "PUT /kv/b", "PUT /v1/kv/b", "GET /v1/snapshot?stale"];
  const statuses = requests.map(async (one) => statusOf(urlOf(at) + one.split(" ")[1], one.split(" ")[0]));
  return [...new Set(await Promise.all(statuses))].toSorted((a, b) => a - b);
}

async function expectExit(agent: AgentProcess, remedy: string): Promise<void> {
  await until("the agent exits", () => agent.child.exitCode, { equals: 2 });
  await untilLogged(agent, remedy);
}

/** The agent does not start with these settings, and `config validate` rejects them. */
function isRefused(remedy: string, settings: () => Settings) {
  return async () => {
    await expectExit(await launch(0, settings()), remedy);
    const validation = Bun.spawnSync([KONSUL, "config", "validate", "0.json"], { cwd: folder });
    expect([validation.exitCode, String(validation.stderr)]).toEqual([1, expect.stringContaining(remedy)]);
  };
}

/** These settings turn on a protection, and both the log and `config validate` say so. */
function implies(protection: string, settings: () => Settings, check: () => Promise<void>) {
  return async () => {
    await untilLogged(await start(0, settings()), `${protection} is on, because`);
    const validation = Bun.spawnSync([KONSUL, "config", "validate", "0.json"], { cwd: folder });
    expect([validation.exitCode, String(validation.stderr)]).toEqual([
      0,
      expect.stringContaining(`${protection} is on`),
    ]);
    await check();
  };
}

async function needsToken(): Promise<void> {
  await untilReady(0);
  expect(await strangerGets(0)).toEqual([401, 403]);
}

/** Starts a server without `acl.enabled`, and asks it for data until it has exited. */
async function expectNothingServed(at: number, settings: Settings): Promise<void> {
  const agent = await launch(at, settings);
  const statuses = new Set<number>();
  const probe = async () => {
    for (const status of await strangerGets(at)) statuses.add(status);
    return agent.child.exitCode !== null || statuses.has(200);
  };
  await until("the server exits", probe, { everyMs: 1 });
  expect([...statuses].filter((status) => status !== 0 && !UNAVAILABLE.includes(status))).toEqual([]);
  await expectExit(agent, "set acl.enabled to true, or to false");
}

async function startSecured(settings: Settings): Promise<AgentProcess> {
  const server = await start(0, { ...PUBLIC, "acl.initial_management_token": TOKEN, ...settings });
  await untilReady(0);
  local(0, "kv", "put", "a", "secret", `--token=${TOKEN}`);
  return server;
}

function reload(agent: AgentProcess, at: number, settings: Settings): void {
  writeConfig(at, settings);
  agent.child.kill("SIGHUP");
}

function exposedFiles(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) => {
    const stats = statSync(join(directory, name));
    return stats.isFile() && (stats.mode & 0o077) !== 0;
  });
}

/** Waits until the status at the first host has this problem, or no longer has it. */
async function untilProblem(kind: string, isExpected = true): Promise<void> {
  const status = async () => konsul(["cluster", "status", "--json", `--token=${TOKEN}`], { url: urlOf(0) });
  await until(`${kind}: ${isExpected}`, status, {
    is: ({ out }) => out.includes('"nodes"') && out.includes(`"${kind}"`) === isExpected,
  });
}

/** A backup of a secured server, which then ends. */
async function securedBackup(): Promise<string> {
  const server = await startSecured({ data_dir: "secured" });
  local(0, "snapshot", "save", join(folder, "backup"), `--token=${TOKEN}`);
  const archive = await fetch(`${urlOf(0)}/v1/snapshot`, { headers: { "x-consul-token": TOKEN } });
  await Bun.write(join(folder, "archive"), await archive.bytes());
  await server.end("SIGTERM");
  return join(folder, "backup");
}

const SLIPS: Readonly<Record<string, () => Promise<void>>> = {
  "a secured server restarts without acl.enabled": async () => {
    await (await startSecured({})).end("SIGTERM");
    await expectNothingServed(0, OPEN);
    await start(0, { ...OPEN, "acl.enabled": false });
    await untilReady(0);
    expect([await statusOf(`${urlOf(0)}/kv/a`), await statusOf(`${urlOf(0)}/kv/b`)]).toEqual([200, 404]);
  },
  "a server joins a secured cluster without acl.enabled, and restarts": async () => {
    await startSecured(leading());
    const settings = { ...OPEN, ...following(), "raft.non_voter": true };
    await expectNothingServed(1, settings);
    await expectNothingServed(1, settings);
    expect(await statusOf(`${urlOf(0)}/kv/b`, "GET", { "x-konsul-token": TOKEN })).toBe(404);
  },
  "a server joins a secured cluster without acl.enabled, and its snapshot is slow": async () => {
    await startSecured({ ...leading(), "raft.trailing_logs": 1, "snapshots.max_bytes_per_second": "32KiB" });
    const headers = { "x-konsul-token": TOKEN };
    const body = crypto.getRandomValues(new Uint8Array(65_536));
    await fetch(`${urlOf(0)}/kv/large`, { method: "PUT", headers, body });
    expect(await statusOf(`${urlOf(0)}/cluster/snapshot`, "POST", headers)).toBe(200);
    await expectNothingServed(1, { ...OPEN, ...following(), "raft.non_voter": true });
    expect(await statusOf(`${urlOf(0)}/kv/b`, "GET", headers)).toBe(404);
  },
  "a secured backup is restored at a server without acl.enabled, or through its client agent": async () => {
    const backup = await securedBackup();
    const server = await start(0, { ...OPEN, ...leading() });
    await start(1, { ...OPEN, ...joining(), client: true });
    await untilReady(1);
    const refusal = { code: 1, problems: expect.stringMatching(/acl\.enabled.*--prefix ''/) };
    for (const [at, flag] of [
      [0, "--yes"],
      [0, "--dry-run"],
      [1, "--yes"],
    ])
      expect(await konsul(["snapshot", "restore", backup, flag], { url: urlOf(at) })).toMatchObject(refusal);
    const asConsul = await fetch(`${urlOf(0)}/v1/snapshot`, { method: "PUT", body: Bun.file(join(folder, "archive")) });
    expect([await asConsul.text(), await statusOf(`${urlOf(0)}/kv/a`)]).toEqual([
      expect.stringContaining("acl.enabled"),
      404,
    ]);
    local(0, "snapshot", "restore", backup, "--prefix=", "--yes");
    await server.end("SIGTERM");
    await start(0, { ...OPEN, ...leading() });
    await untilReady(0);
    expect(await statusOf(`${urlOf(0)}/kv/a`)).toBe(200);
  },
  "a secured backup is restored beside a server without acl.enabled": async () => {
    const backup = await securedBackup();
    await start(0, { ...OPEN, ...leading(), "acl.enabled": false });
    const other = await start(1, { ...OPEN, ...following() });
    await untilReady(1);
    local(0, "snapshot", "restore", backup, "--yes");
    await untilProblem("acl_unset");
    reload(other, 1, { ...OPEN, ...following(), "acl.enabled": false });
    await untilProblem("acl_unset", false);
    await other.end("SIGTERM");
    await start(1, { ...OPEN, ...following(), "acl.enabled": false });
    await untilReady(1);
    await untilProblem("acl_unset", false);
  },
  "ACLs are bootstrapped while one server lacks acl.enabled": async () => {
    await start(0, { ...ACLS, ...leading() });
    await start(1, { ...OPEN, ...following() });
    await untilReady(1);
    const request = ["curl", "-sf", "http://127.0.0.1:8888/acl/bootstrap", "--json", JSON.stringify({ secret: TOKEN })];
    run(...network.inside(0), ...request);
    await untilProblem("acl_unset");
  },
  "a secured server reloads a file without acl.enabled": async () => {
    reload(await startSecured({}), 0, OPEN);
    await untilProblem("reload_rejected");
  },
  "a reload drops acl.enabled: false, before and after the restore of a secured backup": async () => {
    const backup = await securedBackup();
    const server = await start(0, { ...OPEN, "acl.enabled": false });
    await untilReady(0);
    const restore = async (flag) => (await konsul(["snapshot", "restore", backup, flag], { url: urlOf(0) })).code;
    reload(server, 0, OPEN);
    await until("the backup is rejected", async () => restore("--dry-run"), { equals: 1 });
    reload(server, 0, { ...OPEN, "acl.enabled": false });
    await until("the backup is restored", async () => restore("--yes"), { equals: 0 });
    reload(server, 0, OPEN);
    await untilProblem("reload_rejected");
  },
  "a running server's join token file is emptied": async () => {
    await startSecured({ ...first(), "raft.join_token_file": "token" });
    writeFileSync(join(folder, "token"), " \n");
    await untilProblem("reload_rejected");
    writeFileSync(join(folder, "token"), TOKEN);
    await untilProblem("reload_rejected", false);
  },
  "a client agent has acl.enabled, and its server has none": async () => {
    const server = await start(0, leading());
    local(0, "cluster", "wait", "--ready");
    local(0, "kv", "put", "a", "secret");
    await untilLogged(await start(1, { ...ACLS, ...joining(), client: true }), "its server has no ACLs");
    expect([await strangerGets(1), await statusOf(`${urlOf(1)}/health/ready`)]).toEqual([UNAVAILABLE, 503]);
    const lookup = resolverOf(`${network.address(1)}:8600`).resolve4("host-0.node.consul");
    expect(await lookup.catch(({ code }) => code)).toBe("ESERVFAIL");
    await server.end("SIGTERM");
    await start(0, { ...leading(), "acl.enabled": true });
    await untilReady(1);
    await until("a token is needed", async () => strangerGets(1), { equals: [401, 403] });
  },

  "a certificate without tls.enabled": implies(
    "tls.enabled",
    () => ({ ...OPEN, ...CERTIFICATE }),
    async () => {
      await untilReady(0, "https");
      expect(await strangerGets(0)).toEqual([0]);
    },
  ),
  "tls.client_auth without tls.enabled": implies(
    "tls.enabled",
    () => ({ ...PUBLIC, ...MUTUAL }),
    async () => {
      expect([await strangerGets(0), await statusOf(`${urlOf(0, "https")}/kv/a`)]).toEqual([[0], 0]);
    },
  ),
  "the peers' certificate without raft.tls.enabled": implies(
    "raft.tls.enabled",
    () => ({ ...leading(), ...PEER_FILES }),
    async () => {
      await untilLogged(await launch(1, following()), "the other side speaks TLS");
    },
  ),
  "a token without acl.enabled": implies(
    "acl.enabled",
    () => ({ ...OPEN, "acl.initial_management_token": TOKEN }),
    needsToken,
  ),
  "a token file without acl.enabled": implies(
    "acl.enabled",
    () => ({ ...OPEN, "acl.initial_management_token_file": "token" }),
    needsToken,
  ),
  "a token's hash without acl.enabled": implies(
    "acl.enabled",
    () => ({ ...OPEN, "acl.initial_management_token_hash": `sha256:${"1".repeat(64)}` }),
    needsToken,
  ),
  "a denying policy without acl.enabled": implies(
    "acl.enabled",
    () => ({ ...OPEN, "acl.default_policy": "deny" }),
    needsToken,
  ),
  "tokens for certificates without acl.enabled": implies(
    "acl.enabled",
    () => ({ ...OPEN, ...MUTUAL, "etcd.port": 2379, "etcd.certificate_tokens": ["a=token"], "tls.plain_port": 8080 }),
    async () => {
      await until("a token is needed", async () => statusOf(`http://${network.address(0)}:8080/kv/a`), { equals: 401 });
    },
  ),
  "audit.max_bytes without audit.enabled": implies(
    "audit.enabled",
    () => ({ "audit.max_bytes": "1MiB" }),
    async () => {
      local(0, "cluster", "wait", "--ready");
      local(0, "kv", "put", "a", "1");
      await until("the write is recorded", async () => Bun.file(join(folder, "data-0/audit.log")).size);
    },
  ),
  "a CA that verifies no client": isRefused("set tls.client_auth", () => ({
    ...CERTIFICATE,
    "tls.ca_file": "konsul-ca.pem",
  })),
  "checks.commands beside checks.scripts": isRefused("remove one", () => ({
    "checks.scripts": true,
    "checks.commands": ['["/bin/true"]'],
  })),
  "backup.keep without a store": isRefused("set backup.url", () => ({ "backup.keep": "1d" })),
  "backup.key_file without a store": isRefused("set backup.url", () => ({ "backup.key_file": "token" })),
  "an audit log that cannot be written": isRefused("name another file", () => ({
    data_dir: ".",
    "audit.file": "none/audit.log",
  })),
  "the audit logs of a server and a client agent cannot be opened": async () => {
    const logs = [0, 1].map((at) => join(folder, `data-${at}/audit.log`));
    for (const log of logs) mkdirSync(log, { recursive: true });
    await startSecured({ ...leading(), "audit.enabled": true });
    await untilProblem("audit_failing");
    rmdirSync(logs[0]);
    await untilProblem("audit_failing", false);
    await start(1, { ...joining(), client: true, "audit.enabled": true });
    await untilProblem("audit_failing");
    rmdirSync(logs[1]);
    await untilProblem("audit_failing", false);
  },
  "the audit log's disk is full": async () => {
    await startSecured({ "audit.file": "/dev/full" });
    await untilProblem("audit_failing");
  },
  "the audit log is standard error, which is a socket as under systemd": async () => {
    const server = await startSecured({ "audit.file": "/dev/stderr" });
    expect(statSync(`/proc/${server.child.pid}/fd/2`).isSocket()).toBe(true);
    await untilLogged(server, '"keys":["a"]');
    await untilProblem("audit_failing", false);
  },
  "an empty bootstrap token without acl.enabled": isRefused("is empty", () => ({ "acl.initial_management_token": "" })),
  "an empty bootstrap token file setting without acl.enabled": isRefused("is empty", () => ({
    "acl.initial_management_token_file": "",
  })),
  "a blank bootstrap token in a variable": async () => {
    await expectExit(await launch(0, OPEN, { KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN: " " }), "is empty");
  },
  "an empty join token in a list": isRefused("empty entry", () => ({ ...ACLS, ...first(), "raft.join_tokens": [""] })),
  "an empty join token for client agents beside a real one": isRefused("empty entry", () => ({
    ...leading(),
    "agents.join_tokens": ["real", " "],
  })),
  "an environment file keeps the quotes of an empty join token": async () => {
    await expectExit(await launch(0, { ...ACLS, ...first() }, { KONSUL_RAFT_JOIN_TOKEN: '""' }), "in quotes");
  },
  "a running server reloads an empty join token": async () => {
    const server = await startSecured(leading());
    const settings = { data_dir: "data-0", ...ACLS, ...first(), "raft.join_tokens": [""] };
    writeFileSync(join(folder, "0.json"), JSON.stringify(settings));
    server.child.kill("SIGHUP");
    await untilProblem("reload_rejected");
  },
  "a misspelt section in a variable": async () => {
    await expectExit(await launch(0, OPEN, { KONSUL_ACLS_ENABLED: "true" }), "KONSUL_ACL_ENABLED");
  },

  "a cluster waits for its bootstrap": async () => {
    await start(0, { ...ACLS, ...leading() });
    await start(1, { ...ACLS, ...following() });
    await start(2, { ...ACLS, ...joining(), client: true });
    for (const at of [0, 1, 2]) {
      await untilReady(at);
      const native = await statusOf(`${urlOf(at)}/acl/bootstrap`, "POST");
      expect([at, native, await statusOf(`${urlOf(at)}/v1/acl/bootstrap`, "PUT")]).toEqual([at, 403, 403]);
    }
    const request = ["curl", "-s", "-XPOST", "http://127.0.0.1:8888/acl/bootstrap"];
    expect(run(...network.inside(2), ...request)).toContain("Only a server's own host");
    expect(run(...network.inside(0), ...request, "-HX-Forwarded-For: 192.0.2.1")).toContain("Only a server's own host");
    for (const at of [0, 1])
      expect(run(...network.inside(at), ...request, "-HHost: page.example")).toContain("under the host name");
    expect(await konsul(["acl", "bootstrap"], { url: urlOf(0) })).toMatchObject({
      code: 1,
      problems: expect.stringMatching(/Only a server's own host .* on the servers\n$/),
    });
    // At a follower, and by its own address.
    const token = local(1, "acl", "bootstrap", `--http-addr=${urlOf(1)}`);
    expect(await statusOf(`${urlOf(0)}/kv/a`, "PUT", { "x-konsul-token": token })).toBe(200);
  },

  "the data directories exist, and every user may enter them": async () => {
    const directories = ["data-0", "raft"].map((name) => join(folder, name));
    for (const directory of directories) mkdirSync(directory, { mode: 0o755 });
    const settings = { ...leading(), "raft.data_dir": "raft", "audit.enabled": true };
    const server = await startSecured(settings);
    expect(directories.flatMap(exposedFiles)).toEqual([]);
    // A kill leaves the WAL files. Earlier releases created all databases with this mode.
    await server.end("SIGKILL");
    for (const directory of directories)
      for (const name of readdirSync(directory).filter((one) => one.includes(".db")))
        chmodSync(join(directory, name), 0o644);
    expect(directories.flatMap(exposedFiles)).toContain("history.db");
    await startSecured(settings);
    expect(directories.flatMap(exposedFiles)).toEqual([]);
  },

  "a public plain port beside HTTPS on loopback": isRefused("set acl.enabled", () => ({
    ...CERTIFICATE,
    "tls.plain_port": 80,
    "tls.plain_host": "0.0.0.0",
  })),
  "accept_plain without a join token": isRefused("set a join token", () => ({
    ...first(),
    ...PEER_FILES,
    "raft.tls.accept_plain": true,
  })),
  "ACLs and insecure, without a join token": isRefused("set a join token", () => ({
    ...first(),
    ...ACLS,
    insecure: true,
  })),
  "ACLs and a peer port on loopback, without a join token": isRefused("every user of this host", () => ({
    "acl.enabled": true,
    "raft.bootstrap": true,
  })),
  "ACLs are added to the compose file": async () => {
    const file: any = Bun.YAML.parse(
      await Bun.file(join(import.meta.dir, "../../../docker-compose-cluster.yml")).text(),
    );
    const withDefaults = Object.entries(file.services["konsul-1"].environment).map(([name, value]) => [
      name,
      String(value).replace(/^\$\{\w+:-(.*)\}$/, "$1"),
    ]);
    await expectExit(await launch(0, { "acl.enabled": true }, Object.fromEntries(withDefaults)), "set a join token");
  },
  "only client certificates protect a public host": async () => {
    const said = "DNS listens only on loopback";
    await untilLogged(await start(0, { ...PUBLIC, ...MUTUAL }), said);
    expect(String(Bun.spawnSync([KONSUL, "config", "validate", "0.json"], { cwd: folder }).stderr)).toContain(said);
    const listeners = () => run(...network.inside(0), "ss", "-Hltun", "sport = :8600").match(/\S+:8600/g);
    await until("DNS listens on loopback alone", listeners, { equals: ["127.0.0.1:8600", "127.0.0.1:8600"] });
  },

  "a command has a CA, and an address without a scheme": async () => {
    await startSecured({});
    const get = async (address: string) =>
      konsul(["kv", "get", "a", `--http-addr=${address}`, `--ca-cert=${folder}/konsul-ca.pem`, `--token=${TOKEN}`]);
    expect(await get(`${network.address(0)}:8888`)).toMatchObject({
      out: "",
      problems: expect.stringContaining(urlOf(0, "https")),
    });
    expect(await get(urlOf(0))).toMatchObject({ code: 0, out: "secret" });
  },
  "a command has a client certificate, and an address without a scheme": async () => {
    await startSecured({});
    const [cert, key] = [`${folder}/n.pem`, `${folder}/n-key.pem`];
    const get = async (address: string, flags: readonly string[], environment = {}) =>
      konsul(["kv", "get", "a", `--http-addr=${address}`, `--token=${TOKEN}`, ...flags], { environment });
    const flags = [`--client-cert=${cert}`, `--client-key=${key}`];
    const secure = { out: "", problems: expect.stringContaining(urlOf(0, "https")) };
    const address = `${network.address(0)}:8888`;
    expect(await get(address, flags)).toMatchObject(secure);
    expect(await get(address, [], { KONSUL_CLIENT_CERT: cert, KONSUL_CLIENT_KEY: key })).toMatchObject(secure);
    expect(await get(urlOf(0), flags)).toMatchObject({ code: 0, out: "secret" });
  },
};

describe.if(requires("network namespaces", "curl", "ss"))("nothing is open after this slip", () => {
  beforeAll(() => {
    network = createNetwork(3);
  });
  afterEach(cleanUp);
  afterAll(() => network.remove());

  test.each(Object.keys(SLIPS))(
    "%s",
    async (name) => {
      folder = temporaryFolder();
      const create = (...words: readonly string[]) => run("env", `--chdir=${folder}`, KONSUL, "tls", ...words);
      create("ca", "create");
      create("cert", "create", "--node=n", `--host=${network.address(0)}`);
      writeFileSync(join(folder, "token"), TOKEN, { mode: 0o600 });
      await SLIPS[name]();
    },
    120_000,
  );
});

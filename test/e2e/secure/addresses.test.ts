// Clusters from the files of `konsul init`, whose network changes while they run. The cases of one build on each other.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { KONSUL, PATIENT } from "../agent-process.ts";
import { ip } from "../network.ts";
import { HOST_NEEDS, Hosts, type Host } from "./hosts.ts";
import {
  apiOf,
  EXPOSED,
  exposedApiOf,
  filesIn,
  init,
  leaderOf,
  request,
  untilJson,
  untilWhole,
  untilWritten,
  type ClusterFiles,
} from "./operator.ts";

let hosts: Hosts;
let servers: readonly Host[];
let client: Host;
let files: ClusterFiles;

async function konsul(server: Host, line: string) {
  const environment = {
    KONSUL_HTTP_ADDR: "https://127.0.0.1:8888",
    KONSUL_TOKEN: files.token,
    KONSUL_CA_CERT: files.ca,
  };
  return server.run([KONSUL, ...line.split(" ")], environment);
}

/** Waits until the membership has the hosts' present addresses, and the status says that one server may fail. */
async function untilTolerant(at: Host): Promise<void> {
  const isKnown = (nodes, server) =>
    nodes.some((node) => node.address === `${server.address}:7000` && node.http_address === apiOf(server, files));
  const isTolerant = ({ state, failure_tolerance, nodes }) =>
    state === "healthy" && failure_tolerance === 1 && servers.every((server) => isKnown(nodes, server));
  await untilJson(at, files, "/cluster/status", isTolerant);
}

async function untilCatalogFollows(): Promise<void> {
  await untilJson(servers[0], files, "/v1/catalog/nodes", (nodes) =>
    servers.every(({ name, address }) => nodes.some((node) => node.Node === name && node.Address === address)),
  );
}

async function untilServicePasses(): Promise<void> {
  await untilWritten(exposedApiOf(client), files, "through-client");
  await untilWhole(files, servers, [client]);
  await untilJson(servers[0], files, "/v1/health/service/web?passing", (instances) => instances.length === 1);
}

describe.if(requires(...HOST_NEEDS))("a cluster whose network changes", () => {
  beforeAll(async () => {
    hosts = new Hosts(["server-1", "server-2", "server-3", "app"]);
    [servers, client] = [hosts.all.slice(0, 3), hosts.all[3]];
    files = await init(hosts, servers, "prod");
    for (const server of servers) server.start(files.server);
    client.start(files.client, EXPOSED);
    await untilWhole(files, servers, [client]);
    const service = { method: "PUT", body: JSON.stringify({ Name: "web", Port: 80 }) };
    const register = async () => request(`${exposedApiOf(client)}/v1/agent/service/register`, files, service);
    await until("the service is registered", register, { is: ({ status }) => status === 200, everyMs: 250 });
  }, 300_000);
  afterAll(async () => hosts.remove());

  test("tolerates no failure, by every account, while a firewall separates its followers", async () => {
    const leader = await leaderOf(files, servers);
    const [one, other] = servers.filter((server) => server !== leader);
    await one.run(["iptables", "-A", "INPUT", "-s", other.address, "-j", "DROP"]);
    const status = await untilJson(leader, files, "/cluster/status", (body) => body.broken_links.length === 1);
    expect(status).toMatchObject({ state: "degraded", failure_tolerance: 0, healthy_voters: 2 });
    const get = async (path) => (await request(`${apiOf(leader, files)}${path}`, files)).text;
    const json = async (path) => JSON.parse(await get(path));
    expect(await json("/health")).toMatchObject({
      status: "degraded",
      checks: { peers_reachable: { status: "warn" } },
    });
    expect(await json("/cluster/health")).toMatchObject({ state: "degraded", failure_tolerance: 0 });
    expect(await json("/cluster/autopilot/state")).toMatchObject({ healthy: false, failure_tolerance: 0 });
    for (const path of ["health", "state"])
      expect(await json(`/v1/operator/autopilot/${path}`)).toMatchObject({ Healthy: false, FailureTolerance: 0 });
    expect(await get("/metrics")).toContain("\nkonsul_raft_healthy_voters 2\n");
    const { out } = await konsul(leader, "cluster status");
    expect(out).toContain("0 more may fail");
    for (const { name } of [one, other]) expect(/^.*cannot reach each other/m.exec(out)[0]).toContain(name);
    const left = await request(`${apiOf(leader, files)}/cluster/leave/${status.leader.id}`, files, {
      method: "DELETE",
    });
    expect(left.text).toContain("would_lose_quorum");
    await one.run(["iptables", "-F"]);
    await untilTolerant(leader);
  });

  test("follows both followers to new addresses, and then survives the loss of its leader", async () => {
    const leader = await leaderOf(files, servers);
    const followers = servers.filter((server) => server !== leader);
    for (const [at, follower] of followers.entries()) follower.move(101 + at);
    await untilTolerant(leader);
    await leader.stop("SIGKILL");
    // This verifies the certificate for the new address, too.
    await untilWritten(apiOf(followers[0], files), files, "after-the-leader");
    leader.start(files.server);
    await untilTolerant(leader);

    // The last of the original addresses goes, while its server leads.
    const { nodes: members } = await untilJson(leader, files, "/cluster/status", Boolean);
    const { id } = members.find(({ name }) => name === leader.name);
    const transfer = async () => konsul(leader, `cluster transfer --to ${id}`);
    await until("it leads again", transfer, { is: ({ code }) => code === 0, everyMs: 1000 });
    leader.move(103);
    await untilTolerant(followers[0]);
    await untilCatalogFollows();
  });

  test("keeps its client agent, also after a restart with the old join addresses", async () => {
    await untilServicePasses();
    await client.stop("SIGKILL");
    client.start(files.client, EXPOSED);
    await untilServicePasses();
  });

  test("finds together by a reload of the join addresses, when all servers have moved at once", async () => {
    for (const [at, server] of servers.entries()) server.move(201 + at);
    const joins = `join_addresses: [${servers.map(({ address }) => address).join()}]`;
    for (const file of [files.server, files.client])
      writeFileSync(file, readFileSync(file, "utf8").replace(/join_addresses: .*/, joins));
    for (const server of servers) server.reload(files.server);
    client.reload(files.client);
    await untilTolerant(servers[0]);
    await untilServicePasses();
  });

  test("follows servers that restart at each other's addresses", async () => {
    for (const server of servers) await server.stop("SIGKILL");
    for (const [at, server] of servers.entries()) server.move(201 + ((at + 1) % 3));
    // Stale ARP entries would delay the test by half a minute.
    ip("neigh", "flush", "dev", hosts.network.bridge);
    await client.run(["ip", "neigh", "flush", "all"]);
    for (const server of servers) server.start(files.server);
    await untilTolerant(servers[0]);
    await untilCatalogFollows();
    await untilServicePasses();
  });
});

describe.if(requires(...HOST_NEEDS, "permission to mount"))("a cluster with host names", () => {
  afterAll(async () => hosts.remove());

  test("follows changed records, and reports a server that has lost its configured address", async () => {
    hosts = new Hosts(["server-1", "server-2", "server-3"]);
    servers = hosts.all;
    const publish = () =>
      writeFileSync(hosts.path("hosts"), servers.map(({ address, name }) => `${address} ${name}.test\n`).join(""));
    publish();
    await hosts.shell(`konsul init --servers ${servers.map(({ name }) => `${name}.test`).join()} --out prod`);
    files = filesIn(hosts, "prod");
    const withRecords = [
      "unshare",
      "--mount",
      "sh",
      "-c",
      'mount --bind "$0" /etc/hosts && exec "$@"',
      hosts.path("hosts"),
    ];
    for (const server of servers) {
      const address = server === servers[2] ? [`--raft-advertise-addr=${server.address}:7000`] : [];
      server.launch(["--config", files.server, ...address], PATIENT, withRecords);
    }
    await untilWhole(files, servers);
    const lost = `(server-3) no longer has its address ${servers[2].address}:7000`;
    for (const [at, server] of servers.entries()) server.move(101 + at);
    publish();
    await until("the status names the lost address", async () => konsul(servers[0], "cluster status"), {
      is: ({ out }) => out.includes(lost) && out.includes("1 more may fail"),
      everyMs: 1000,
    });
    await servers[2].stop("SIGKILL");
    const put = async () => konsul(servers[0], "kv put key value");
    await until("the named servers write", put, { is: ({ code }) => code === 0, everyMs: 1000 });
  });
});

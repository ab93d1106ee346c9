// docs/reference/datacenters.md on three clusters. The cases build on each other.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { KONSUL } from "../agent-process.ts";
import { HOST_NEEDS, type Host } from "../secure/hosts.ts";
import { exposedApiOf, filesIn, request, untilJson, untilWhole } from "../secure/operator.ts";
import { DELAY_MS, printed, runOn, type Site, Sites, untilDug } from "./sites.ts";

const LIMIT_MS = 600_000;
/** Of each datacenter's instance of `web`. */
const WEB = { east: "192.0.2.1", west: "192.0.2.2", north: "192.0.2.3" };

let sites: Sites;
let east: Site;
let west: Site;
let north: Site;
/** West's server and its client agent. */
let agents: readonly Host[];
let urls: readonly string[];
let serial = 0;

describe.if(requires(...HOST_NEEDS, "dig"))("a hub with two spokes", () => {
  beforeAll(setUp, LIMIT_MS);
  afterAll(async () => sites.remove());

  const step = (name: string, run: () => Promise<void>, isRun = true) => test.if(isRun)(name, run, LIMIT_MS);
  const isLong = requires("--long");
  step("DNS fails over when the last local instance turns critical, and comes back", failsOver);
  step("a spoke sees the hub, but not the other spoke", isNotTransitive);
  step("a write is applied once if its connection breaks before the response", appliesOnce);
  step("a partition gives errors, shows on both sides, and heals", survivesPartition);
  step("the manual's rehearsal calls no neighbour", rehearses);
  step("nor does a copy that restores at bootstrap", restoresAtBootstrap, isLong);
  step("the links outlive a rotation of the hub's CA", outlivesRotation);
  step("the links outlive all servers of the hub", outlivesServers, isLong);
  step("the links continue on a warm standby", continuesOnStandby, isLong);
  step("unlink ends both directions, and no other link", unlinks);
});

async function setUp(): Promise<void> {
  sites = new Sites();
  ({ east, west, north } = sites);
  await sites.start();
  [agents, urls] = [
    [...west.servers, sites.app],
    [...west.urls, exposedApiOf(sites.app)],
  ];
  for (const spoke of [west, north]) await sites.link(east, spoke);
  const template = JSON.parse(/-d '([^']+)'/.exec(printed("reference/dns.md", '"NearestN"'))[1]);
  for (const site of [east, west, north]) await site.untilDone("POST /v1/query", template);
  for (const site of [east, north]) await register(site, "web", WEB[site.name]);
  const Check = { CheckID: "web", TTL: "1h", Status: "passing" };
  await west.untilDone("PUT /v1/agent/service/register", { Name: "web", Address: WEB.west, Port: 80, Check }, urls[1]);
}

async function register(site: Site, Service: string, Address: string): Promise<void> {
  await site.untilDone("PUT /v1/catalog/register", { Node: "ext", Address, Service: { Service, Address, Port: 80 } });
}

/** Sets the check of west's only instance. */
async function setWeb(status: "pass" | "fail"): Promise<void> {
  await west.untilDone(`PUT /v1/agent/check/${status}/web`, undefined, urls[1]);
}

/** Each agent resolves a service that the other side has just registered. */
async function expectLinked(spokes = [west, north]): Promise<void> {
  const name = `new-${++serial}`;
  for (const site of [east, ...spokes]) await register(site, name, WEB[site.name]);
  for (const spoke of spokes) {
    await untilDug(spoke === west ? agents : spoke.servers, `${name}.service.east.consul`, WEB.east);
    await untilDug(east.servers, `${name}.service.${spoke.name}.consul`, WEB[spoke.name]);
  }
}

async function failsOver(): Promise<void> {
  // The delay is in effect.
  expect((await west.untilLink(east, ({ state }) => state === "up")).round_trip_ms).toBeGreaterThan(DELAY_MS);
  await untilDug(agents, "web.query.consul", WEB.west);
  const timeTo = async (status: "pass" | "fail", answer: string): Promise<string> => {
    const startedAt = performance.now();
    await setWeb(status);
    const waits = agents.map(async (agent) => {
      await untilDug([agent], "web.query.consul", answer);
      return Math.round(performance.now() - startedAt);
    });
    return (await Promise.all(waits)).join(" and ");
  };
  const away = await timeTo("fail", WEB.east);
  await untilDug(agents, "web.service.consul", "NXDOMAIN");
  await untilDug(agents, "web.query.consul SRV", "1 1 80 c0000201.addr.east.consul.");
  await untilDug(agents, "c0000201.addr.east.consul", WEB.east);
  const back = await timeTo("pass", WEB.west);
  console.log(`    figure: at a server and a client agent, DNS fails over in ${away} ms, and is back in ${back} ms`);
}

async function isNotTransitive(): Promise<void> {
  await register(north, "only-north", WEB.north);
  await untilDug(east.servers, "only-north.query.consul", WEB.north);
  for (const name of ["service.north", "query.north", "query", "query.east", "service.east"])
    await untilDug(agents, `only-north.${name}.consul`, "NXDOMAIN");
  await untilDug(north.servers, "web.service.west.consul", "NXDOMAIN");
  for (const url of urls) {
    expect(JSON.parse((await west.call("GET /v1/catalog/datacenters", undefined, url)).text)).toEqual(["west", "east"]);
    expect(await west.call("GET /v1/health/service/web?dc=north", undefined, url)).toEqual({
      status: 500,
      text: expect.stringContaining("No path to datacenter"),
    });
  }
}

/** Creates a session in east through an agent of west. A repeated request would create a second one. */
async function createSession(name: string, url: string) {
  const body = JSON.stringify({ Name: name, Node: "ext", NodeChecks: [] });
  const credentials = { ca: west.files.ca, token: east.files.token };
  return request(`${url}/v1/session/create?dc=east`, credentials, { method: "PUT", body });
}

async function sessionCount(name: string): Promise<number> {
  const all = await untilJson(east.servers[0], east.files, "/v1/session/list?consistent", Boolean);
  return all.filter(({ Name }) => Name === name).length;
}

async function appliesOnce(): Promise<void> {
  for (const url of urls) {
    // The response may win the race.
    const attempt = async () => {
      const name = `broken-${++serial}`;
      let isOver = false;
      const created = createSession(name, url).finally(() => (isOver = true));
      await until("the write is applied", async () => isOver || (await sessionCount(name)) > 0, { everyMs: 10 });
      sites.wan.heal();
      const { text } = await created;
      const count = await sessionCount(name);
      expect(count).toBeLessThanOrEqual(text.includes("is unavailable") ? 0 : 1);
      return { text, count };
    };
    await until("an applied write loses its response", attempt, {
      is: ({ text, count }) => count === 1 && text.includes("The outcome is unknown"),
    });
  }
}

async function survivesPartition(): Promise<void> {
  await setWeb("fail");
  await untilDug(agents, "web.query.consul", WEB.east);
  const path = "/v1/health/service/web?dc=east";
  const { headers } = await fetch(urls[1] + path, { headers: { "x-consul-token": west.files.token } });
  const waiting = urls.map(async (url) =>
    west.call(`GET ${path}&index=${headers.get("x-consul-index")}`, undefined, url),
  );
  const heal = await sites.partition(east.servers, west.servers);
  const writes = urls.map(async (url) => createSession("partitioned", url));
  for (const name of ["web.query", "web.service.east", "unknown.query"])
    await untilDug(agents, `${name}.consul`, "SERVFAIL");
  const unavailable = { status: 500, text: expect.stringContaining("Datacenter east is unavailable") };
  for (const reply of await Promise.all([...waiting, ...writes])) expect(reply).toEqual(unavailable);

  await expectShown(west, east, "down");
  await expectShown(east, west, "down");
  for (const url of urls) {
    expect(await west.call(`GET ${path}`, undefined, url)).toEqual(unavailable);
    expect(await west.call("GET /v1/query/web/execute", undefined, url)).toEqual({
      status: 500,
      text: expect.stringContaining("east is unreachable"),
    });
    expect((await west.call("GET /services/web?dc=east", undefined, url)).status).toBe(503);
  }
  await expectLinked([north]);
  await setWeb("pass");
  await untilDug(agents, "web.query.consul", WEB.west);

  await heal();
  await expectShown(west, east, "up");
  await expectShown(east, west, "up");
  await expectLinked([west]);
  expect(await sessionCount("partitioned")).toBe(0);
}

/** In the list, the status and each server's metric. */
async function expectShown(site: Site, other: Site, state: "up" | "down"): Promise<void> {
  await site.untilLink(other, (link) => link.state === state);
  await site.untilPrinted("konsul datacenter list", new RegExp(`^${other.name} +${state} `, "m"));
  const problem = state === "down" ? [new RegExp(`The link to ${other.name} is down`)] : [];
  await site.untilPrinted("konsul cluster status", new RegExp(`Links: .*${other.name} is ${state}`), ...problem);
  const line = `konsul_datacenter_link_up{remote="${other.name}"} ${Number(state === "up")}\n`;
  for (const url of site.urls)
    await until(`${url} has ${line}`, async () =>
      (await site.call("GET /metrics", undefined, url)).text.includes(line),
    );
}

async function rehearses(): Promise<void> {
  const [host] = sites.named("copy");
  await east.untilPrinted(printed("reference/continuous-backup.md", "rehearsal/marker production"));
  writeFileSync(sites.hosts.path("push.sh"), "");
  await east.shell(
    printed("reference/continuous-backup.md", "--datacenter rehearsal").replaceAll("10.0.1.30", host.address),
  );
  await expectIsolatedCopy(host, "copy");
}

/** It has production's name, and a store of its own. A firewall hides production from it. */
async function restoresAtBootstrap(): Promise<void> {
  const [host] = sites.named("copy");
  await east.shell(`konsul init --servers ${host.address} --datacenter east --out twin
    until rm -rf twin/store && cp -r store twin/store; do :; done
    { printf '\\nbackup:\\n'; sed '1,/^backup:/d; /^[^ #]/,$d; s,/store",/twin/store",' prod/server.yaml; } >> twin/server.yaml`);
  const heal = await sites.partition([host], east.servers);
  await expectIsolatedCopy(host, "twin");
  await heal();
}

async function expectIsolatedCopy(host: Host, directory: string): Promise<void> {
  const counts = sites.countConnections(host);
  const before = counts();
  const { server, ca } = filesIn(sites.hosts, directory);
  host.start(server);
  const untilSeen = async (path: string) => untilJson(host, { ca, token: east.files.token }, path, Boolean);
  await untilSeen("/kv/rehearsal/marker");
  expect((await untilSeen("/datacenters")).datacenters).toEqual([]);
  // Production would fail over to north.
  await untilDug([host], "only-north.query.consul", "NXDOMAIN");
  await untilDug([host], "web.service.west.consul", "NXDOMAIN");
  await host.stop();
  expect(counts()).toEqual(before);
  await runOn(host, "rm -r data");

  // A connection would have been counted.
  await host.run([KONSUL, "health", "--live", "--http-addr", west.urls[0]]);
  expect(counts()[0]).toBeGreaterThan(before[0]);
  await expectLinked();
}

async function untilSpokesShow(is: (link: any) => unknown): Promise<void> {
  for (const spoke of [west, north]) await spoke.untilLink(east, (link) => link.state === "up" && is(link));
}

async function outlivesRotation(): Promise<void> {
  const [old] = (await west.untilLink(east, Boolean)).authorities;
  await east.shell("konsul tls rotate prod --out prod-2");
  east.directory = "prod-2";
  for (const server of east.servers) server.reload(east.files.transition);
  for (const server of east.servers) await untilLogged(server, "Configuration reloaded");
  await untilSpokesShow(({ authorities }) => authorities.length === 2);
  for (const server of east.servers) server.reload(east.files.server);
  await untilSpokesShow(({ authorities }) => authorities.length === 1 && authorities[0] !== old);
  // A kept connection would prove nothing.
  sites.wan.heal();
  await expectLinked();
}

async function untilSpokesFollow(servers: readonly Host[]): Promise<void> {
  const wanted = servers.map(({ address }) => `https://${address}:8888`).toSorted();
  await untilSpokesShow(({ addresses }) => Bun.deepEquals(addresses.toSorted(), wanted));
}

async function outlivesServers(): Promise<void> {
  for (const successor of sites.named("e4", "e5", "e6")) {
    const [lost, ...others] = east.servers;
    const { nodes } = await untilJson(lost, east.files, "/cluster/status", ({ leader }) => leader);
    const { id } = nodes.find(({ name }) => name === lost.name);
    await lost.stop();
    east.servers = [...others, successor];
    const addresses = JSON.stringify(east.servers.map(({ address }) => `${address}:7000`));
    await east.shell(`sed -i 's/join_addresses: .*/join_addresses: ${addresses}/' ${east.files.server}`);
    successor.start(east.files.server);
    const leave = async () => east.shell(`konsul cluster leave --node ${id}`).then(() => "left", String);
    const isGone = async () => !(await east.call("GET /cluster/status")).text.includes(id);
    await until(`${lost.name} is removed`, async () => (await leave()) === "left" || isGone(), { everyMs: 1000 });
    await untilWhole(east.files, east.servers);
    await untilSpokesFollow(east.servers);
    await expectLinked();
  }
}

/** A standby is a server of the cluster, and no copy. */
async function continuesOnStandby(): Promise<void> {
  const [standby] = sites.named("e1");
  await runOn(standby, "rm -r data");
  standby.start(east.files.server, { KONSUL_RAFT_NON_VOTER: "true" });
  await untilSpokesFollow([...east.servers, standby]);
  await untilDug([standby], "web.service.west.consul", WEB.west);
  await Promise.all([...east.servers, standby].map(async (server) => server.stop()));
  await runOn(standby, `'${KONSUL}' recover --from data; rm -r data; mv data.recovered data`);
  standby.start(east.files.server);
  east.servers = [standby];
  await untilSpokesFollow(east.servers);
  await expectLinked();
}

async function unlinks(): Promise<void> {
  await setWeb("fail");
  await untilDug(agents, "web.query.consul", WEB.east);
  await east.shell(printed("reference/datacenters.md", "datacenter unlink"));
  await untilDug(east.servers, "web.service.west.consul", "NXDOMAIN");
  expect((await east.call("GET /v1/catalog/nodes?dc=west")).text).toContain("No path to datacenter");
  for (const name of ["web.service.east", "web.query"]) await untilDug(agents, `${name}.consul`, "SERVFAIL");
  await west.untilLink(east, ({ state, error }) => state === "down" && error.includes("datacenter unlink east"));
  await west.shell("konsul datacenter unlink east");
  for (const name of ["web.service.east", "web.query"]) await untilDug(agents, `${name}.consul`, "NXDOMAIN");
  await expectLinked([north]);
}

// Every kind of name that lists instances, at a server and a client agent from `konsul init`.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { askDns } from "../../released/dns.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { stopAgents, temporaryFolder } from "../agent.ts";
import { openInitClient, startInitServer } from "../init-files.ts";
import { asAdmin, link } from "../linked.ts";

const [atServer, atClient, atUnlimited] = freePorts(3);
const PLACES = ["service", "query", "service.east", "query.east"];
const LARGE = [...PLACES.map((place) => `web.${place}`), "_web._tcp.service", "far.query"];
/** The fields of a registration, and the port of its SRV record. */
const PORTS = {
  default: [
    {
      Ports: [
        { Name: "a", Port: 81 },
        { Name: "b", Port: 82, Default: true },
      ],
    },
    82,
  ],
  lower: [
    {
      ports: [
        { name: "a", port: 81 },
        { name: "b", port: 83, default: true },
      ],
    },
    83,
  ],
  first: [{ Ports: [{ Name: "a", Port: 81 }] }, 81],
  both: [{ Port: 80, Ports: [{ Name: "a", Port: 81, Default: true }] }, 80],
  invalid: [{ Ports: [null, { Port: 70_000, Default: true }] }, 0],
};

async function write(site, request, body) {
  const { status, text } = await asAdmin(site, request, body);
  expect(status, text).toBe(200);
}

async function register(site, services) {
  await write(
    site,
    "PUT /v1/txn",
    services.map((Service) => ({ Service: { Verb: "set", Node: "host", Service } })),
  );
}

const instancesOf = (Service, prefix) =>
  Array.from({ length: 120 }, (_, at) => ({
    Service,
    ID: `${Service}-${prefix}${at}`,
    Address: prefix + at,
    Port: 80,
  }));

async function startSite(name, settings) {
  const directory = join(temporaryFolder(), name);
  await konsul(["init", "--servers", "127.0.0.1", "--datacenter", name, "--out", directory]);
  const site = await startInitServer(directory, settings);
  await write(site, "PUT /v1/catalog/register", { Node: "host", Address: "10.1.0.1" });
  const Service = { Service: "${name.full}", Failover: { NearestN: 1 } };
  await write(site, "POST /v1/query", { Template: { Type: "name_prefix_match" }, Service });
  await register(
    site,
    Object.entries(PORTS).map(([ID, [fields]]) => Object.assign({ ID, Service: ID }, fields)),
  );
  for (const service of name === "east" ? ["far", "web"] : ["web"])
    for (const prefix of ["10.0.0.", "fd00::"]) await register(site, instancesOf(service, prefix));
  return { ...site, directory };
}

/** A lookup through a link may time out on a busy machine. */
async function recordsOf(port, name, type) {
  const ask = async () => askDns({ name: `${name}.consul`, type, tcp: true }, port).catch(() => undefined);
  return (await until(`${name} resolves`, ask, { is: (response) => response?.code === "NOERROR" })).answer;
}

async function expectLimited(port) {
  for (const name of LARGE)
    for (const type of ["A", "AAAA", "SRV"])
      expect([name, type, new Set(await recordsOf(port, name, type)).size]).toEqual([name, type, 100]);
}

beforeAll(async () => {
  const east = await startSite("east", { "dns.port": atUnlimited, "dns.max_addresses": 0, "dns.max_srv_records": 0 });
  const west = await startSite("west", { "dns.port": atServer });
  await link(east, west);
  await openInitClient(west.directory, west.peer, { "dns.port": atClient, "raft.node_name": "app" });
});

afterAll(stopAgents);

test("a response has 100 records, or all without a limit", async () => {
  for (const port of [atServer, atClient]) await expectLimited(port);
  expect(await recordsOf(atUnlimited, "web.service", "A")).toHaveLength(120);
  expect(await recordsOf(atUnlimited, "web.service", "SRV")).toHaveLength(240);
});

test("every instance is in some limited response", async () => {
  const seen = new Set();
  const count = async () => {
    for (const record of await recordsOf(atClient, "web.service", "A")) seen.add(record);
    return seen.size;
  };
  expect(await until("all addresses were returned", count, { equals: 120 })).toBe(120);
});

test.if(requires("named"))("a large service resolves behind BIND", async () => {
  for (const agentPort of [atServer, atClient]) {
    const [directory, [port]] = [temporaryFolder(), freePorts(1)];
    // The agent is also the only root server, so that BIND queries nobody else.
    writeFileSync(join(directory, "roots"), ". 60 NS root.\nroot. 60 A 127.0.0.1\n");
    writeFileSync(
      join(directory, "named.conf"),
      `options {
        port ${agentPort}; listen-on port ${port} { 127.0.0.1; }; listen-on-v6 { none; };
        pid-file none; session-keyfile none; validate-except { "consul"; };
      };
      controls {};
      zone "." { type hint; file "roots"; };
      zone "consul" { type forward; forward only; forwarders { 127.0.0.1 port ${agentPort}; }; };`,
    );
    await using bind = Bun.spawn(["named", "-g", "-n1", "-c", "named.conf"], { cwd: directory, stderr: "ignore" });
    await expectLimited(port);
    expect(bind.exitCode).toBeNull();
  }
});

test.each(Object.keys(PORTS))("SRV records have the port of a service with named ports: %s", async (name) => {
  for (const port of [atServer, atClient])
    for (const place of PLACES) {
      const [record] = await recordsOf(port, `${name}.${place}`, "SRV");
      expect([place, Number(record.split(" ").at(-2))]).toEqual([place, PORTS[name][1]]);
    }
});

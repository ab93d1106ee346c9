// Every way to register a service with Consul's `Ports`, at a follower and at a client agent.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { konsul } from "../../cli/command.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../agent.ts";

const ADMIN = { Name: "admin", Port: 81 };
const Ports = [ADMIN, { Name: "http", Port: 82, Default: true }];
/** The fields of a registration, and the port that it gets. */
const CASES = [
  [{ Ports }, 82],
  [{ Port: 0, Ports }, 82],
  [{ Port: 80, Ports }, 80],
  [{ Ports: [ADMIN] }, 81],
  [{ Ports: [{ ...ADMIN, Port: 70_000, Default: true }] }, 0],
];
const agents = {};

beforeAll(async () => {
  const { followers, peers } = await startCluster({ follower_writes: "forward" }, 3);
  Object.assign(agents, { follower: followers[0], client: await startMachine(peers), peers });
  await agents.follower.call("PUT /v1/catalog/register", { Node: "host", Address: "10.0.0.1" });
});

afterAll(stopAgents);

function fileOf(name) {
  const file = join(temporaryFolder(), `${name}.hcl`);
  const ports = '[{ name = "admin", port = 81 }, { name = "http", port = 82, default = true }]';
  writeFileSync(file, `service {\n  name = "${name}"\n  ports = ${ports}\n}\n`);
  return file;
}

async function expectPort(agent, name, port) {
  const read = async (path) => (await agent.call(`GET /v1/${path}/service/${name}`)).body[0];
  const { Service } = await until(`${name} is in the catalog`, async () => read("health"));
  expect([name, Service.Port, (await read("catalog")).ServicePort]).toEqual([name, port, port]);
}

const ROUTES = {
  "agent/service/register": (Name, fields) => ({ Name, ...fields }),
  "catalog/register": (Service, fields) => ({ Node: "host", SkipNodeUpdate: true, Service: { Service, ...fields } }),
  txn: (Service, fields) => [{ Service: { Verb: "set", Node: "host", Service: { Service, ...fields } } }],
};

for (const place of ["follower", "client"]) {
  test.each(Object.keys(ROUTES))(`%s at a ${place} takes the default port, unless there is a Port`, async (route) => {
    for (const [at, [fields, port]] of CASES.entries()) {
      const name = `${place}-${route.split("/")[0]}-${at}`;
      const { status, text } = await agents[place].call(`PUT /v1/${route}`, ROUTES[route](name, fields));
      expect(status, text).toBe(200);
      await expectPort(agents[place], name, port);
    }
  });

  test(`consul services register at a ${place} takes the default port`, async () => {
    const environment = { CONSUL_HTTP_ADDR: agents[place].url };
    const { code, problems } = await konsul(["services", "register", fileOf(place)], { argv0: "consul", environment });
    expect(code, problems).toBe(0);
    await expectPort(agents[place], place, 82);
  });

  test(`the addresses that a ${place} tags have the default port`, async () => {
    await agents[place].call("PUT /v1/agent/service/register", { Name: `${place}-tagged`, Address: "10.0.0.2", Ports });
    await expectPort(agents[place], `${place}-tagged`, 82);
    const { body } = await agents[place].call(`GET /v1/agent/service/${place}-tagged`);
    expect(body).toMatchObject({ Port: 82, Ports, TaggedAddresses: { lan_ipv4: { Port: 82 } } });
  });
}

test("a service file of a client agent takes the default port", async () => {
  await startMachine(agents.peers, { "machine.services": [fileOf("at-client")] });
  await expectPort(agents.follower, "at-client", 82);
});

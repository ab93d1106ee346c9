// Consul's API finds services and tags in any letter case. ACLs decide by the registered name.
import { afterEach, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";
import { asAdmin, startLinked, untilLink } from "../linked.ts";

afterEach(stopAgents);

const READS = ["health/service", "catalog/service", "health/checks"];
const NODE = { Node: "host", Address: "192.0.2.1" };
const READ_ALL = 'node_prefix "" { policy = "read" }\nservice_prefix "" { policy = "read" }\n';
const BUT_DB = `${READ_ALL}service "db" { policy = "deny" }`;

async function register(site, Service: string) {
  const Check = { CheckID: Service, ServiceID: Service, Status: "passing" };
  const body = { ...NODE, Service: { Service, Tags: ["Primary"] }, Check };
  expect((await asAdmin(site, "PUT /v1/catalog/register", body)).status).toBe(200);
}

async function tokenWith(site, Rules: string): Promise<string> {
  const { Name } = (await asAdmin(site, "PUT /v1/acl/policy", { Name: crypto.randomUUID(), Rules })).body;
  return (await asAdmin(site, "PUT /v1/acl/token", { Policies: [{ Name }] })).body.SecretID;
}

const namesIn = ({ body }) => body.map((row) => row.ServiceName ?? row.Service.Service);

test("each agent finds all spellings, and a blocking query wakes when one comes or goes", async () => {
  const { leader, followers, peers, token } = await startCluster({ "acl.enabled": true });
  const site = { url: leader.url, token };
  const limited = await tokenWith(site, BUT_DB);
  const agents = [leader, followers[0], await startMachine(peers)];
  const requests = agents.flatMap(({ url }) => READS.map((read) => ({ url, path: `GET /v1/${read}` })));
  const indexes = requests.map(() => "1");
  const after = async (change: () => Promise<unknown>, names: readonly string[]) => {
    const waits = requests.map(async ({ url, path }, at) => {
      const read = async () => {
        const response = await asAdmin({ url, token: limited }, `${path}/REDIS?index=${indexes[at]}&wait=10m`);
        indexes[at] = response.headers.get("x-consul-index");
        return namesIn(response);
      };
      await until(`${path} has ${names.join()}`, read, { equals: names });
    });
    await Promise.all([change(), ...waits]);
  };
  await after(async () => register(site, "db"), []);
  await after(async () => register(site, "redis"), ["redis"]);
  await after(async () => register(site, "Redis"), ["Redis", "redis"]);
  const removal = { Node: "host", ServiceID: "redis" };
  await after(async () => asAdmin(site, "PUT /v1/catalog/deregister", removal), ["Redis"]);
  for (const { url, path } of requests) {
    expect(namesIn(await asAdmin({ url, token }, `${path}/DB?tag=primary`))).toEqual(["db"]);
    expect(namesIn(await asAdmin({ url, token: limited }, `${path}/DB`))).toEqual([]);
  }
  const filter = encodeURIComponent('ServiceName == "DB"');
  expect((await asAdmin(site, `GET /v1/catalog/service/DB?filter=${filter}`)).body).toEqual([]);
  expect((await asAdmin(site, "GET /services/DB")).status).toBe(404);
});

test.each([true, false])("a linked datacenter finds them, and reveals no denied one (ACLs: %p)", async (hasAcls) => {
  const { east, west } = await startLinked({ "acl.enabled": hasAcls });
  await untilLink(east, "west", "up");
  for (const name of ["db", "Db"]) await register(west, name);
  const limited = hasAcls ? await tokenWith(east, BUT_DB) : undefined;
  for (const read of READS) {
    const request = `GET /v1/${read}/Db?dc=west`;
    expect(namesIn(await asAdmin(east, request))).toEqual(["Db", "db"]);
    if (hasAcls) expect(namesIn(await asAdmin({ url: east.url, token: limited }, request))).toEqual(["Db"]);
  }
  const query = { Name: "q", Service: { Service: "DB", Failover: { Datacenters: ["west"] } } };
  await asAdmin(east, "POST /v1/query", query);
  expect((await asAdmin(east, "GET /v1/query/q/execute")).body.Nodes).toHaveLength(2);
});

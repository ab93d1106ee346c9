// "Migrate a fleet, machine by machine" of docs/reference/consul.md, with a second Konsul in the role of the old Consul.
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, KONSUL, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { resolverOf } from "../resolver.ts";

afterEach(cleanUp);

const MACHINES = [1, 2, 3, 4, 5];
const addressOf = (machine) => `127.0.77.${machine}`;
const put = async (url, body?) => fetch(url, { method: "PUT", body: JSON.stringify(body) });

/** Polls the new cluster, and records each response that does not have every live instance exactly once. */
function startClient(url, dnsPort, expected) {
  const resolver = resolverOf(`127.0.0.1:${dnsPort}`);
  const client = { faults: new Set(), rounds: 0, isStopped: false };
  const look = async (name) => {
    const before = expected[name];
    const rows = await (await fetch(`${url}/v1/health/service/${name}?passing`)).json();
    const byHttp = rows.map(({ Node, Service }) => Service.Address || Node.Address);
    const byDns = await resolver.resolve4(`${name}.service.consul`).catch(String);
    for (const [how, found] of Object.entries({ byHttp, byDns })) {
      const text = [found].flat().map(String).toSorted().join();
      if (before !== undefined && before === expected[name] && text !== before.join())
        client.faults.add(`${name} ${how}: ${text} instead of ${before.join()}`);
    }
  };
  const done = (async () => {
    // oxlint-disable-next-line -- the test ends it
    for (; !client.isStopped; client.rounds += 1)
      await Promise.all([...Object.keys(expected).map(look), Bun.sleep(25)]);
  })();
  return { client, done };
}

test.if(requires("linux"))("five machines move, and a client sees no duplicate, dead address or gap", async () => {
  const folder = temporaryFolder();
  const executable = join(folder, "consul");
  symlinkSync(KONSUL, executable);
  const [http, dns, oldPeer, newPeer, oldHttp, newHttp, newDns] = freePorts(7);
  const page = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("ok") });
  const services = [
    { name: "beat", port: 81, check: { ttl: "1h", status: "passing" } },
    { name: "page", port: 82, check: { http: String(page.url), interval: "5s" } },
    { name: "bare", port: 83 },
  ];
  writeFileSync(join(folder, "services.json"), JSON.stringify({ services }));
  const consul = async (line) => startAgent(line.split(/\s+/), {}, { isReadyAwaited: false, executable });
  const server = async (name, ports) =>
    consul(`-server -bootstrap -node=${name} -data-dir=${folder}/${name} -bind=127.0.0.1 -serf-lan-port=-1 ${ports}`);
  const agent = async (machine, peer) =>
    consul(`-node=m${machine} -data-dir=${folder}/${machine}-${peer} -bind=${addressOf(machine)} -client=${addressOf(machine)}
      -http-port=${http} -dns-port=${dns} -retry-join=127.0.0.1:${peer} -config-file=${folder}/services.json`);
  const api = (machine) => `http://${addressOf(machine)}:${http}/v1/agent`;
  const appIds: string[] = [];
  const registerApp = async (machine) =>
    until("the application has registered", async () => {
      const body = { Name: "app", ID: `app-${crypto.randomUUID()}`, Port: 84 };
      appIds[machine - 1] = body.ID;
      return (await put(`${api(machine)}/service/register`, body).catch(() => undefined))?.ok;
    });
  const [from, url] = [oldHttp, newHttp].map((port) => `http://127.0.0.1:${port}`);
  const nodesOf = async (base, name) => {
    const response = await fetch(`${base}/v1/health/service/${name}?passing`).catch(() => undefined);
    return response?.ok === true ? (await response.json()).map(({ Node }) => Node.Node) : [];
  };
  const names = ["beat", "page", "bare", "app"];
  const migrate = async () => {
    const ran = await konsul(["migrate", "--from", from], { url });
    expect(ran).toMatchObject({ code: 0 });
    return ran;
  };

  await server("old", `-http-port=${oldHttp} -dns-port=-1 -server-port=${oldPeer}`);
  const agents = await Promise.all(MACHINES.map(async (machine) => agent(machine, oldPeer)));
  for (const machine of MACHINES) await registerApp(machine);
  for (const name of names)
    await until(`${name} passes in the old cluster`, async () => (await nodesOf(from, name)).length, { equals: 5 });

  await server("new", `-http-port=${newHttp} -dns-port=${newDns} -server-port=${newPeer}`);
  await until("the new server is listed", async () => (await nodesOf(url, "consul")).length, { equals: 1 });
  await migrate();
  const all = MACHINES.map(addressOf);
  const expected = Object.fromEntries(names.map((name) => [name, all]));
  const { client, done } = startClient(url, newDns, expected);
  /** Nothing is asserted about a service while a change to it is under way. */
  const remove = async (name, machine, change) => {
    const rest = expected[name].filter((address) => address !== addressOf(machine));
    expected[name] = undefined;
    await change();
    await until(`${name} loses an instance`, async () => (await nodesOf(url, name)).length, { equals: rest.length });
    expected[name] = rest;
  };

  for (const machine of MACHINES) {
    await agents[machine - 1].end("SIGTERM");
    await agent(machine, newPeer);
    // The application on machine 4 stops before it has registered again.
    if (machine !== 4) await registerApp(machine);
    for (const name of machine === 4 ? names.slice(0, 3) : names)
      await until(`${name} is on m${machine}`, async () => (await nodesOf(url, name)).includes(`m${machine}`));
    const deregister = async () => (await put(`${api(4)}/service/deregister/${appIds[3]}`)).ok;
    if (machine === 4) await remove("app", 4, async () => until("its agent deregisters the copy", deregister));
    if (machine === 1) await remove("beat", 1, async () => put(`${api(1)}/check/fail/service:beat`));
    if (machine === 2) await remove("bare", 2, async () => put(`${api(2)}/service/deregister/bare`));
    if (machine === 3)
      // Machine 5 is still on the old cluster.
      await remove("beat", 5, async () => {
        await put(`${api(5)}/service/maintenance/beat?enable=true`);
        await migrate();
      });
    if (machine === 4) {
      expected.beat = undefined;
      await put(`${api(5)}/service/maintenance/beat?enable=false`);
    }
    await migrate();
    if (machine === 4) expected.beat = all.slice(1);
  }
  const { rounds } = client;
  await until("the client has looked again", () => client.rounds > rounds + 20);
  client.isStopped = true;
  await done;
  await page.stop(true);
  expect([...client.faults]).toEqual([]);
  const left = await (await fetch(`${url}/v1/catalog/node/new`)).json();
  expect(Object.keys(left.Services)).toEqual(["consul"]);
});

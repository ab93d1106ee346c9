// Machines without their agents, at the peer port of a real server: they may vanish, or ask for more than is theirs.
import { afterEach, expect, test } from "bun:test";
import { clientDialer } from "../../src/agent/client/identity.ts";
import { ServerConnection } from "../../src/agent/client/server-connection.ts";
import { nodeWritesFormat, writtenFormat } from "../../src/agent/protocol/node-writes.ts";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { format } from "../../src/base/index.ts";
import { loadConfig } from "../../src/config/index.ts";
import { checkInput, encodeCommand, instanceInput, nodeInput, registration } from "../../src/fsm/index.ts";
import { startCluster, stopAgents } from "../api/agent.ts";
import { until } from "../until.ts";

afterEach(stopAgents);

/** A machine that speaks for itself, without the agent's program. */
async function pretend(peer: string, name: string) {
  const settings = {
    client: true,
    "raft.join_addresses": [peer],
    "raft.join_tokens": ["agents"],
    "raft.node_name": name,
  };
  const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "", text: JSON.stringify(settings) } });
  const logger = { warn: () => undefined };
  const clock = createSystemClock();
  const { dialer } = clientDialer({ config: config.value, clock, logger, isDev: true, tokens: () => ["agents"] }, {});
  const [host = "", port] = peer.split(":");
  const listed = Promise.withResolvers<string>();
  const server: ServerConnection = await new Promise((resolve) => {
    void new ServerConnection(
      { host, port: Number(port) },
      { clock, ...dialer, timeoutMs: 60_000 },
      {
        onReady: resolve,
        onMessage: (_, message) => message.kind === "listed" && listed.resolve(message.refusal),
        onClosed: () => undefined,
      },
    );
  });
  const hello = { protocol: 1, version: "1", address: "10.0.0.9", meta: [], lineage: "", index: 0 };
  server.send({ kind: "hello", ...hello });
  const ask = async (method: string, body: Uint8Array) => server.call(method, body, 5000);
  const call = async (method: string, body: Uint8Array) => (await ask(method, body)).body;
  const write = async (...commands) => {
    const writes = commands.map((command) => ({ token: "", command: encodeCommand(command) }));
    return format.decode(writtenFormat, await call("write", format.encode(nodeWritesFormat, writes)));
  };
  return { listed: await listed.promise, ask, call, write, ping: () => server.ping(), close: () => server.close() };
}

test("a stolen token of machines changes no other node, registers no service, and breaks no server", async () => {
  const { peers, nodes, token } = await startCluster(
    { "dns.port": 0, "acl.enabled": true, "agents.join_tokens": ["agents"] },
    1,
  );
  const by = { "x-consul-token": token };
  const service = {
    Node: "db1",
    Address: "10.0.0.1",
    Service: { Service: "db" },
    Check: { Name: "up", Status: "passing" },
  };
  expect((await nodes[0].call("PUT /v1/catalog/register", service, by)).status).toBe(200);
  const thief = await pretend(peers[0], "m1");
  expect(thief.listed).toBe("");
  const place = nodeInput("db1", { address: "6.6.6.6" });
  const denied = await thief.write(
    registration(place, { service: instanceInput("db") }),
    { kind: "registry-deregister", node: "db1" },
    {
      kind: "registry-report",
      results: [{ node: "db1", checkId: "up", status: "critical", output: "", isExpiry: false }],
    },
    { kind: "registry-deregister", node: "m1" },
    { kind: "kv-delete", key: new Uint8Array([97]) },
    registration(nodeInput("m1"), { service: instanceInput("db", { origin: "agent" }) }),
  );
  expect(new Set(denied.denied.map(({ at }) => at))).toEqual(new Set([0, 1, 2, 3, 4, 5]));
  for (const method of ["write", "services", "rights", "none"]) await thief.call(method, new Uint8Array([1, 2, 3]));
  const rows = (await nodes[0].call("GET /v1/health/service/db", undefined, by)).body;
  expect(rows.map(({ Node, Checks }) => [Node.Address, ...Checks.map(({ Status }) => Status)])).toEqual([
    ["10.0.0.1", "passing"],
  ]);
  // The name of a server, or of a machine that is there, is taken.
  const other = await pretend(
    peers[0],
    (await nodes[0].call("GET /v1/agent/self", undefined, by)).body.Config.NodeName,
  );
  expect(other.listed).toContain("has the name");
  thief.close();
  other.close();
});

test("without a token, a machine registers its node's maintenance, and nothing with it", async () => {
  const { peers } = await startCluster({ "dns.port": 0, "acl.enabled": true, "agents.join_tokens": ["agents"] }, 1);
  const machine = await pretend(peers[0], "m1");
  const maintenance = checkInput("_node_maintenance", { status: "critical" });
  const { denied } = await machine.write(
    registration(nodeInput("m1"), { checks: [maintenance] }),
    registration(nodeInput("m1"), { checks: [checkInput("disk")] }),
    registration(nodeInput("m1"), { checks: [maintenance, checkInput("disk")] }),
    registration(nodeInput("m1"), { checks: [maintenance], service: instanceInput("db", { origin: "agent" }) }),
    registration(nodeInput("m1"), { checks: [{ ...maintenance, serviceId: "db" }] }),
    registration(nodeInput("m2"), { checks: [maintenance] }),
  );
  expect(new Set(denied.map(({ at }) => at))).toEqual(new Set([1, 2, 3, 4, 5]));
  machine.close();
});

test("a call that no server would read is refused before it leaves, and the connection stays", async () => {
  const { peers } = await startCluster({ "dns.port": 0, "agents.join_tokens": ["agents"] }, 1);
  const { ask, close } = await pretend(peers[0], "m1");
  expect((await ask("write", new Uint8Array(9 * 1024 * 1024))).kind).toBe("not-sent");
  expect((await ask("services", new Uint8Array(0))).kind).toBe("answer");
  close();
});

test("half of the machines turn critical when they vanish together, but nearly all are held", async () => {
  const { peers, nodes } = await startCluster(
    { "dns.port": 0, "agents.join_tokens": ["agents"], "agents.ttl": "5s" },
    1,
  );
  const machines = await Promise.all(Array.from({ length: 24 }, async (_, at) => pretend(peers[0], `m${at}`)));
  const pinging = setInterval(() => machines.forEach(({ ping }) => ping()), 1000);
  const count = async () => {
    const { body } = await nodes[0].call("GET /machines");
    const of = (wanted: string) => body.machines.filter(({ state }) => state === wanted).length;
    return { here: of("here"), held: of("held"), critical: of("critical") };
  };
  await until("all client agents are connected", async () => (await count()).here, { is: (seen) => seen >= 24 });
  for (const { close } of machines.splice(0, 12)) close();
  await until("the lost zone is critical", async () => (await count()).critical, { is: (latest) => latest >= 12 });
  for (const { close } of machines.splice(0, 10)) close();
  await until("the client agents are held", async () => (await count()).held, { is: (latest) => latest >= 10 });
  expect(await count()).toEqual({ here: 2, held: 10, critical: 12 });
  const { items } = (await nodes[0].call("GET /cluster/attention")).body;
  expect(items.map(({ kind, title }) => [kind, title])).toEqual([
    ["machines_held", "Suspected partition: 10 machines are disconnected"],
    ["machine_silent", "12 machines are unreachable"],
  ]);
  clearInterval(pinging);
  for (const { close } of machines) close();
});

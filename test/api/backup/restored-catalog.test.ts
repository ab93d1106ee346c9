import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { speedUpClocks, startAgent, startCluster, startMachine, stopAgents, untilBody } from "../agent.ts";

afterEach(stopAgents);

const REGISTER = "PUT /v1/agent/service/register";
/** A client agent that stops counts as restarting for a minute. */
const SPEED = 5;
/** Five real seconds, so that a busy machine misses no heartbeat. */
const TTL = { "agents.ttl": `${5 * SPEED}s` };
const as = (token) => ({ "x-konsul-token": token });
const save = async ({ url }, token = "") => (await fetch(`${url}/snapshot`, { headers: as(token) })).bytes();

async function passingPorts(agent, service, token = "") {
  const { body } = await agent.call(`GET /v1/health/service/${service}?passing`, undefined, as(token));
  return body.map(({ Service }) => Service.Port);
}

test("services survive a restore that removes their token, which can register nothing afterwards", async () => {
  const { peers, leader, token } = await startCluster({ "acl.enabled": true, "dns.port": 0 }, 1);
  const machine = await startMachine(peers, { "raft.node_name": "m" });
  for (const Name of ["cart", "old"]) await machine.call(REGISTER, { Name, Port: 1 }, as(token));
  const backup = await save(leader, token);
  const identities = ["cart", "pay", "local"].map((ServiceName) => ({ ServiceName }));
  const late = (await leader.call("PUT /v1/acl/token", { ServiceIdentities: identities }, as(token))).body.SecretID;
  await machine.call("PUT /v1/agent/service/deregister/old", undefined, as(token));
  await machine.call(REGISTER, { Name: "cart", Port: 2 }, as(late));
  await machine.call(REGISTER, { Name: "pay", Port: 3, Check: { TTL: "1h", Status: "passing" } }, as(late));
  await leader.call(REGISTER, { Name: "local", Port: 4 }, as(late));

  expect((await leader.call("PUT /snapshot", backup, as(token))).status).toBe(200);
  const ports = async (agent) =>
    Promise.all(["cart", "pay", "local", "old"].map(async (name) => passingPorts(agent, name, token)));
  expect(await ports(leader)).toEqual([[2], [3], [4], []]);
  const refusal = async () => (await machine.call("GET /v1/acl/token/self", undefined, as(late))).status;
  await until("the client agent knows of the restore", refusal, { equals: 403 });
  expect((await machine.call(REGISTER, { Name: "cart", Port: 5 }, as(late))).status).toBe(403);
  // Results need no token.
  expect((await machine.call("PUT /v1/agent/check/fail/service:pay", undefined, as(token))).status).toBe(200);
  for (const agent of [leader, machine])
    await until("the result is in the catalog", async () => JSON.stringify(await ports(agent)), {
      equals: "[[2],[],[4],[]]",
    });
});

test("a restore makes no dead machine passing, and no connected one critical", async () => {
  speedUpClocks(SPEED);
  const { peers, leader } = await startCluster({ "dns.port": 0, ...TTL }, 1);
  const machine = await startMachine(peers, { "raft.node_name": "m" });
  await machine.call(REGISTER, { Name: "web", Port: 1 });
  await untilBody(leader, "GET /v1/health/service/web?passing", (body) => body.length === 1);
  const backup = await save(leader);
  const fresh = await startAgent();
  expect((await fresh.call("PUT /snapshot", backup)).status).toBe(200);
  expect((await fresh.call("GET /v1/health/node/m")).body).toMatchObject([{ Status: "critical" }]);
  expect(await passingPorts(fresh, "web")).toEqual([]);

  // This backup says that the machine is dead.
  expect((await leader.call("PUT /snapshot", await save(fresh))).status).toBe(200);
  expect(await passingPorts(leader, "web")).toEqual([1]);

  await machine.stop();
  await untilBody(leader, "GET /v1/health/service/web?passing", (body) => body.length === 0);
  expect((await leader.call("PUT /snapshot", backup)).status).toBe(200);
  expect(await passingPorts(leader, "web")).toEqual([]);
});

test("the services of a lost server are critical while its host is dead, and its node goes with the last", async () => {
  speedUpClocks(SPEED);
  const [port, other] = freePorts(2);
  const server = { "raft.bootstrap": true, "raft.join_tokens": ["secret"], "dns.port": 0, ...TTL };
  const lost = await startAgent({ ...server, "raft.node_name": "lost", "raft.bind_addr": `127.0.0.1:${other}` });
  await lost.call(REGISTER, { Name: "web", Port: 80 });
  await lost.call("PUT /register", { name: "native", address: "127.0.0.1", port: 81 });
  const backup = await save(lost);
  await lost.stop();

  const agent = await startAgent({ ...server, "raft.node_name": "new", "raft.bind_addr": `127.0.0.2:${port}` });
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
  expect(await passingPorts(agent, "web")).toEqual([]);
  await untilBody(agent, "GET /v1/health/service/native?passing", (body) => body.length === 0);

  // It connects from 127.0.0.1.
  const machine = await startMachine([`127.0.0.2:${port}`], { "raft.node_name": "m" });
  for (const name of ["web", "native"])
    await untilBody(agent, `GET /v1/health/service/${name}?passing`, (body) => body.length === 1);
  await machine.stop();
  await untilBody(agent, "GET /v1/health/service/web?passing", (body) => body.length === 0);
  for (const id of ["web", "native"])
    expect((await agent.call(`PUT /v1/agent/service/deregister/${id}`)).status).toBe(200);
  await untilBody(agent, "GET /v1/catalog/nodes", (nodes) => nodes.every(({ Node }) => Node !== "lost"));
});

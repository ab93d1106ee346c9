// A policy gives the same permissions in every API, whether a token has it itself, by a role or by a login.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { call, startCluster, startMachine, stopAgents } from "../agent.ts";
import { APIS } from "../every-api/apis.ts";
import { Generator, ROUTES } from "../leaks/requests.ts";
import { sendHttp } from "../leaks/send.ts";
import { addLoginMethod } from "../login-method.ts";

const POLICIES = {
  reader: [
    { resource: "kv", prefix: "web/", capabilities: ["read", "list"] },
    { resource: "service", exact: "web", capabilities: ["read"] },
    { resource: "cluster", capabilities: ["read"] },
  ],
  writer: [{ resource: "kv", prefix: "a", capabilities: ["read", "list", "write", "delete"] }],
};

const agents = {};
/** By policy: the secrets of a token with the policy, one with a role, and one from a login at the client agent. */
const secrets = {};

beforeAll(async () => {
  const { leader, peers, token } = await startCluster({ "acl.enabled": true, "etcd.port": 0 }, 1);
  agents.server = leader;
  agents["client agent"] = await startMachine(peers, { "etcd.port": freePorts(1)[0] });
  const send = async (request, body?, agent = leader) =>
    (await agent.call(request, body, { "x-konsul-token": token })).body;
  for (const [name, rules] of Object.entries(POLICIES)) {
    await send(`PUT /acl/policies/${name}`, { rules });
    await send(`PUT /acl/roles/${name}`, { policies: [name] });
    const { login } = await addLoginMethod(send, { bind_type: "role", bind_name: name });
    const tokens = [
      await send("POST /acl/tokens", { policies: [name] }),
      await send("POST /acl/tokens", { roles: [name] }),
      await send("POST /acl/login", login, agents["client agent"]),
    ];
    secrets[name] = tokens.map(({ secret }) => secret);
  }
});
afterAll(stopAgents);

const urlOf = (place, path) => (path.includes("/v3/") ? agents[place].etcd : agents[place].url);
const isDenied = (status) => status === 401 || status === 403;

test.each(["server", "client agent"])(
  "at a %s, each route of Consul's and etcd's API denies the same",
  async (place) => {
    // A logout differs by design. The others need no token, and would change what later requests find.
    const routes = ROUTES.filter(({ path }) => /^\/v[13]\//.test(path) && !/logout|bootstrap|watch|observe/.test(path));
    const seen = new Set();
    for (const route of routes) {
      const generator = new Generator(createPrng(1), "web/", { session: crypto.randomUUID(), indexes: [1] });
      const requests = generator.plain(route).filter(({ grpc }) => grpc === undefined);
      for (const request of requests.slice(0, 2)) {
        const statusFor = async (secret) => {
          const exchange = sendHttp(urlOf(place, route.path), route.method, request, secret);
          await exchange.begun;
          exchange.abort();
          return exchange.status;
        };
        const verdictOf = async (secret) =>
          isDenied(await until("it is available", async () => statusFor(secret), { is: (status) => status !== 503 }));
        const verdicts = await Promise.all(secrets.reader.map(verdictOf));
        expect([route.method, request, verdicts]).toEqual([route.method, request, verdicts.map(() => verdicts[0])]);
        seen.add(`${route.path.slice(0, 3)} ${verdicts[0]}`);
      }
    }
    expect(seen.size).toBe(4);
  },
);

test.each(["server", "client agent"])("at a %s, each API writes only with the permission", async (place) => {
  for (const { operations } of Object.values(APIS))
    for (const [request, body] of [operations.put, operations.txn, operations.delete])
      for (const [policy, all] of Object.entries(secrets))
        for (const [way, secret] of all.entries()) {
          const send = async () => call(urlOf(place, request), request, body, { authorization: `Bearer ${secret}` });
          const { status } = await until("it is available", send, { is: (response) => response.status < 500 });
          // An earlier token may have deleted the key.
          const isAllowed = status === 200 || status === 404;
          expect([request, policy, way, isAllowed]).toEqual([request, policy, way, policy === "writer"]);
        }
});

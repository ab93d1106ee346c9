// Several hosts register the same service with the same ID. A command on one of them must leave the others alone.
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { RegistryCache } from "../../src/agent/client/registry-cache.ts";
import { apisOf } from "../../src/agent/compose-http.ts";
import { effectOf } from "../../src/api/http/endpoint.ts";
import { loadConfig } from "../../src/config/index.ts";
import { healthCheck, nodeInput, registration } from "../../src/fsm/index.ts";
import { konsul } from "../cli/command.ts";
import { expectListed } from "../listed.ts";
import { until } from "../until.ts";
import { startCluster, startMachine, stopAgents, untilCaughtUp } from "./agent.ts";

let server, peers, a, b, c, admin;
beforeAll(async () => {
  const cluster = await startCluster({ "dns.port": 0, "acl.enabled": true }, 1);
  [server] = cluster.nodes;
  peers = cluster.peers;
  admin = { "x-konsul-token": cluster.token };
  [a, b, c] = await Promise.all(["a", "b", "c"].map(async (name) => startMachine(peers, { "raft.node_name": name })));
});
afterAll(stopAgents);

/** A team with a token for only its service. */
async function team(name: string, capabilities = ["read", "register", "deregister"]) {
  const rules = [
    { resource: "service", exact: name, capabilities },
    { resource: "health", exact: name, capabilities: ["write"] },
  ];
  await server.call(`PUT /acl/policies/${name}`, { rules }, admin);
  const { secret } = (await server.call("POST /acl/tokens", { policies: [name] }, admin)).body;
  const call = async (agent, request: string, body?) => agent.call(request, body, { "x-konsul-token": secret });
  return {
    secret,
    call,
    run: async ({ url }, line: string) => konsul(line.split(" "), { url, environment: { KONSUL_TOKEN: secret } }),
    register: async (agents, more = {}) => {
      for (const agent of agents) {
        const address = agent === server ? { address: "192.0.2.9" } : {};
        const body = { name, port: 80, ttl: "1h", ...address, ...more };
        expect((await call(agent, "PUT /register", body)).status).toBe(200);
      }
    },
    listed: async () => {
      const { body } = await server.call(`GET /services/${name}?detail&consistent`, undefined, admin);
      return (body.instances ?? []).map(({ machine, status }) => `${machine} ${status}`).toSorted();
    },
  };
}

const FAILING = { status: "critical", output: "down" };
/** Each route that writes an instance or a check of the agent's clients, with a request for an ID. */
const BY_ID: Record<string, (name: string, id: string) => [string, unknown?]> = {
  "PUT /heartbeat/:name": (name, id) => [`PUT /heartbeat/${name}?id=${id}`],
  "PUT /services/:name/maintenance": (name, id) => [`PUT /services/${name}/maintenance?enable=true&id=${id}`],
  "PUT /health/check/:id": (name, id) => [`PUT /health/check/service:${name}:${id}`, FAILING],
  "DELETE /deregister/:name": (name, id) => [`DELETE /deregister/${name}?id=${id}`],
  "PUT /v1/agent/service/deregister/{id}": (_, id) => [`PUT /v1/agent/service/deregister/${id}`],
  "PUT /v1/agent/service/maintenance/{id}": (_, id) => [`PUT /v1/agent/service/maintenance/${id}?enable=true`],
  "PUT /v1/agent/check/deregister/{id}": (_, id) => [`PUT /v1/agent/check/deregister/service:${id}`],
  "PUT /v1/agent/check/update/{id}": (_, id) => [`PUT /v1/agent/check/update/service:${id}`, { Status: "critical" }],
  ...Object.fromEntries(
    ["PUT", "GET"].flatMap((method) =>
      ["pass", "warn", "fail"].map((verb) => [
        `${method} /v1/agent/check/${verb}/{id}`,
        (_, id) => [`${method} /v1/agent/check/${verb}/service:${id}`],
      ]),
    ),
  ),
};
const NATIVE = Object.entries(BY_ID).filter(([route]) => !route.includes("/v1/"));

const AT = { address: "192.0.2.7", port: 80 };
const serviceOf = (name: string) => ({ ID: name, Address: AT.address, Port: AT.port, Tags: ["other"] });
const checkOf = (name: string) => ({ CheckID: `service:${name}`, Name: "ttl", ServiceID: name, Status: "critical" });
/** The routes that name an instance of the agent `a` in their body. Its ID is the service's name. */
const BY_BODY: Record<string, (name: string) => unknown> = {
  "PUT /register": (name) => ({ name, ...AT, tags: ["other"] }),
  "PUT /v1/agent/service/register": (Name) => ({ ...serviceOf(Name), Name }),
  "PUT /v1/agent/check/register": (ServiceID) => ({ Name: `more-${ServiceID}`, ServiceID, TTL: "1h" }),
  "PUT /v1/catalog/register": (name) => ({
    Node: "a",
    SkipNodeUpdate: true,
    Service: { ...serviceOf(name), Service: name },
    Check: checkOf(name),
  }),
  "PUT /v1/catalog/deregister": (name) => ({ Node: "a", CheckID: `service:${name}` }),
  "PUT /v1/catalog/copy": (Name) => ({ Node: "a", ServiceID: Name, Service: { ...serviceOf(Name), Name } }),
  "PUT /v1/txn": (name) => [
    { Service: { Verb: "set", Node: "a", Service: { ...serviceOf(name), Service: name } } },
    { Check: { Verb: "set", Check: { Node: "a", ...checkOf(name) } } },
  ],
};

test("the lists have every route that writes an instance or a check", () => {
  const routes: string[] = [];
  const others: string[] = [];
  const add = (method, path, endpoint) => {
    const isNamed = /(service|check|register|heartbeat).*[:{]/.test(path) && effectOf(endpoint, method) !== "read";
    if (isNamed || endpoint.atClient?.startsWith("local-or-")) routes.push(`${method} ${path}`);
    else if (
      /service|check|register|heartbeat|catalog|health|v1\/txn/.test(path) &&
      effectOf(endpoint, method) !== "read"
    )
      others.push(`${method} ${path}`);
  };
  const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "", text: "{}" } });
  for (const api of apisOf(config.value)) api.addRoutes({ add });
  expectListed("BY_ID in test/api/own-instances.test.ts", Object.keys(BY_ID), routes);
  expectListed("BY_BODY in test/api/own-instances.test.ts", Object.keys(BY_BODY), others);
});

/** Registers a passing instance at a client agent, in each API. */
const REGISTER = {
  native: async (agent, name: string, ttl = "1h") => agent.call("PUT /register", { name, ...AT, ttl }, admin),
  consul: async (agent, Name: string) =>
    agent.call(
      "PUT /v1/agent/service/register",
      { Name, Address: AT.address, Port: AT.port, Check: { TTL: "1h", Status: "passing" } },
      admin,
    ),
};

async function instancesOf(name: string): Promise<string[]> {
  const { body } = await server.call(`GET /services/${name}?detail&consistent`, undefined, admin);
  return (body.instances ?? []).map(({ machine, status, tags }) => [machine, status, ...tags].join(" ")).toSorted();
}

/** The requests that succeed, and that the agent's anti-entropy undoes. A migrated copy is not even written. */
const UNDONE = /service\/deregister|catalog|txn/;

test("no route of a server or of another agent moves, copies or changes a client agent's instance for good", async () => {
  const requests = [
    ...Object.entries(BY_ID).map(([route, request]) => [
      route,
      (name) => request(name, route.includes("/v1/") ? name : `${name}@a`),
    ]),
    ...Object.entries(BY_BODY).map(([route, body]) => [route, (name) => [route, body(name)]]),
  ];
  const cases = requests.flatMap(([route, request], at) =>
    Object.keys(REGISTER).flatMap((api) =>
      Object.entries({ server, c }).map(([place, agent]) => ({
        route,
        request,
        api,
        agent,
        name: `r${at}-${api}-${place}`,
      })),
    ),
  );
  await Promise.all(cases.map(async ({ api, name }) => expect((await REGISTER[api](a, name)).status).toBe(200)));
  const ownNode = (await server.call("GET /v1/agent/self", undefined, admin)).body.Config.NodeName;
  const expected = new Map();
  for (const { route, request, api, agent, name } of cases) {
    const [line, body] = request(name);
    const { status, text } = await agent.call(line, body, admin);
    // Each agent has its own IDs, and a registration at one adds an instance to its node.
    const isOwn =
      agent === c
        ? /^PUT (\/v1\/agent\/service)?\/register/.test(route)
        : route.endsWith("service/register") && api === "native";
    const isUnknown = agent === c && route.includes("/v1/agent/") && !isOwn;
    const isMaintenance = route.includes("maintenance") && !isUnknown;
    const isServed = isOwn || isMaintenance || UNDONE.test(route);
    const outcome =
      status === 200 ? "served" : text.includes("belongs to the client agent a,") ? "names its agent" : status;
    expect([route, name, outcome]).toEqual([route, name, isUnknown ? 404 : isServed ? "served" : "names its agent"]);
    const own = isOwn ? [`${agent === c ? "c" : ownNode} passing other`] : [];
    expected.set(name, [isMaintenance ? "a maintenance" : "a passing", ...own].toSorted());
  }
  for (const [name, instances] of expected)
    await until(`${name} is as its agent has it`, async () => (await instancesOf(name)).join(), {
      equals: instances.join(),
    });
});

test("a registration at a server takes the ID for another address, and the client agent keeps its instance", async () => {
  for (const [api, register] of Object.entries(REGISTER)) {
    const name = `moved-${api}`;
    await register(a, name);
    const put = async (more) => server.call("PUT /register", { name, address: "192.0.2.8", port: 80, ...more }, admin);
    expect((await put({ ...AT, cas: 0 })).body.error).toBe("cas_conflict");
    const cas = (await server.call(`GET /services/${name}`, undefined, admin)).body.instances[0].modify_index;
    expect((await put({ cas })).status).toBe(200);
  }
  for (const api of Object.keys(REGISTER))
    await until("both are listed", async () => (await instancesOf(`moved-${api}`)).join(), {
      equals: "192.0.2.8 passing,a passing",
    });
});

test("a registration copies no instance that its ID@NODE names, and other IDs may contain @", async () => {
  const put = async (agent, id: string) => agent.call("PUT /register", { name: "twin", id, ...AT }, admin);
  for (const agent of [a, b]) for (const id of ["twin", "v2@a"]) expect((await put(agent, id)).status).toBe(200);
  await untilCaughtUp(c);
  for (const agent of [c, server])
    for (const node of ["a", "b"])
      expect((await put(agent, `twin@${node}`)).body).toMatchObject({
        reason: "client_agent",
        message: expect.stringContaining(`The instance twin belongs to the client agent ${node},`),
      });
  expect((await put(c, "v2@a@b")).body.message).toContain("The instance v2@a of twin belongs");
  for (const id of ["v2@a", "v3@a", "twin@nowhere"]) expect([id, (await put(c, id)).status]).toEqual([id, 200]);
});

test("an instance whose heartbeats have moved to a server is missing there once it has expired, and can be registered", async () => {
  await a.call("PUT /register", { name: "stray", ...AT, ttl: "1s", deregister_after: "1h" }, admin);
  await until("it has expired", async () => (await instancesOf("stray")).join(), { equals: "a critical" });
  expect((await server.call("PUT /heartbeat/stray", undefined, admin)).status).toBe(404);
  expect((await REGISTER.native(server, "stray")).status).toBe(200);
  expect(await instancesOf("stray")).toContain(`${AT.address} passing`);
});

test.each(["PUT /heartbeat/lag0", "PUT /health/check/service:lag1", "PUT /register"])(
  "a follower catches up before it takes an instance for its own: %s",
  async (line) => {
    const name = /lag\d/.exec(line)?.[0] ?? "lag2";
    const instance = { name, port: 80, address: server.replica().fsm.registry.node("a").address };
    using isLeader = spyOn(server.replica(), "isSettledLeader");
    isLeader.mockReturnValue(false);
    using prepareRead = spyOn(server.replica(), "prepareRead");
    prepareRead.mockImplementationOnce(async () => void (await a.call("PUT /register", instance, admin)));
    const body = line === "PUT /register" ? instance : line.includes("check") ? FAILING : undefined;
    expect((await server.call(line, body, admin)).body).toMatchObject({ reason: "client_agent", node: "a" });
  },
);

test("a registration at a server goes on if its read finds no leader, as a write waits for the election", async () => {
  const instance = { name: "elected", port: 80, address: server.replica().fsm.registry.node("a").address };
  using isLeader = spyOn(server.replica(), "isSettledLeader");
  isLeader.mockReturnValue(false);
  using prepareRead = spyOn(server.replica(), "prepareRead");
  prepareRead.mockResolvedValue({ kind: "no-leader" });
  expect((await server.call("PUT /register", instance, admin)).status).toBe(200);
  expect(prepareRead).toHaveBeenCalled();
});

test.each(["shop", "main"])("no route changes another agent's instance by the shared ID %s", async (id) => {
  const name = id === "shop" ? id : "search";
  const { call, register, listed } = await team(name);
  const hosts = id === name ? [a] : [a, b];
  await register(hosts, { id });
  const before = await listed();
  for (const [route, request] of Object.entries(BY_ID))
    expect([route, (await call(c, ...request(name, id))).status]).toEqual([route, 404]);
  expect((await call(c, `PUT /heartbeat/${name}?id=${id}`)).body.message).toContain(`use the ID ${id}@a`);
  expect((await call(c, `PUT /health/check/service:${name}`, FAILING)).status).toBe(404);
  expect(await listed()).toEqual(before);
});

test.each(NATIVE.map(([route, request], at) => [route, request, `mail${at}`] as const))(
  "%s finds another agent's instance by ID@NODE or a unique ID, and one without an agent by its ID",
  async (route, request, name) => {
    const { call, register } = await team(name);
    await register([a, b]);
    await register([a], { id: `${name}-1` });
    expect((await call(server, `PUT /heartbeat/${name}?id=${name}@a`)).body).toMatchObject({ id: name, node: "a" });
    const status = /heartbeat|health|deregister/.test(route) ? 409 : 200;
    for (const id of [`${name}@a`, `${name}@b`, `${name}-1`])
      expect([id, (await call(c, ...request(name, id))).status]).toEqual([id, status]);
    const external = await team(`${name}-db`);
    await external.register([server]);
    expect((await external.call(c, ...request(`${name}-db`, `${name}-db`))).status).toBe(200);
  },
);

test("a deploy on a new host drains nobody, and each message names the node", async () => {
  const { run, register, listed } = await team("web");
  await register([a, b]);
  const refused = await run(c, "service maintenance web --enable");
  expect([refused.code, refused.problems]).toEqual([
    1,
    expect.stringContaining("on c. For the one on a, use the ID web@a"),
  ]);
  expect((await run(c, "service register web --port 80")).problems).toBe("Registered web on c\n");
  expect((await run(b, "service heartbeat web")).problems).toBe("Renewed web on b\n");
  expect((await run(c, "service maintenance web --enable")).problems).toContain("instance web of web on c into");
  expect((await run(b, "service maintenance web --enable --id web@a")).problems).toContain("of web on a into");
  expect(await listed()).toEqual(["a maintenance", "b passing", "c maintenance"]);
  expect((await run(b, "service maintenance web --enable --dry-run")).problems).toContain("leaves no healthy");
  expect((await run(b, "service deregister web --id web@b")).problems).toContain("of web on b");
  expect((await b.call("GET /v1/agent/services", undefined, admin)).body).not.toHaveProperty("web");
});

test("a maintenance at a server needs an ID if several hosts use the default one", async () => {
  const { run, register, listed } = await team("duo");
  await register([a]);
  for (const mode of ["enable", "disable"])
    expect(await run(server, `service maintenance duo --${mode}`)).toMatchObject({ code: 0 });
  await register([b]);
  for (const mode of ["enable", "disable"]) {
    const { code, problems } = await run(server, `service maintenance duo --${mode}`);
    expect([code, problems]).toEqual([1, expect.stringContaining("duo@a, duo@b")]);
  }
  expect(await listed()).toEqual(["a passing", "b passing"]);
  expect((await run(server, "service maintenance duo --enable --id duo@a")).code).toBe(0);
  expect(await listed()).toEqual(["a maintenance", "b passing"]);
});

test.each(["api", "blue"])("a repeated deregistration of %s stays on its host", async (id) => {
  const name = id === "api" ? id : "pay";
  const { run, register, listed } = await team(name);
  await register([a, b], { id });
  expect((await run(b, `service deregister ${name} --id ${id}`)).code).toBe(0);
  expect((await run(b, `service deregister ${name} --id ${id}`)).code).toBe(1);
  expect(await listed()).toEqual(["a passing"]);
});

test("a deregistration of all spares other running agents, and prints what it removed", async () => {
  const { run, call, register, listed } = await team("cart", ["register", "deregister"]);
  await register([a, b]);
  await register([server], { id: "external" });
  const other = await team("other");
  expect((await other.call(b, "DELETE /deregister/cart?all")).status).toBe(403);
  expect((await call(b, "DELETE /deregister/cart?all&dry_run")).body).toMatchObject({
    count: 2,
    spared: [{ node: "a" }],
  });
  expect(await listed()).toHaveLength(3);
  expect(await run(b, "service deregister cart --all")).toMatchObject({
    code: 0,
    out: "",
    problems: `Deregistered instance cart@b of cart on b
Deregistered instance external of cart on 192.0.2.9
Kept 1 instance of other running client agents, on "a": deregister them there\n`,
  });
  expect(await listed()).toEqual(["a passing"]);
  const again = await run(b, "service deregister cart --all --json");
  const released = { message: "Deregistered", name: "cart", count: 0, modify_index: expect.any(Number) };
  expect([again.code, JSON.parse(again.out)]).toEqual([0, released]);
  expect((await run(a, "service deregister cart")).problems).toBe("Deregistered instance cart of cart on a\n");
  expect((await run(a, "service deregister cart")).code).toBe(1);
});

test("the instance of an agent that is down is not spared, and can move to a server", async () => {
  const { call, register, listed } = await team("cron");
  const lost = await startMachine(peers, { "raft.node_name": "lost" });
  await register([a, lost]);
  for (const api of Object.keys(REGISTER)) await REGISTER[api](lost, `orphan-${api}`);
  await REGISTER.consul(lost, "orphan");
  await lost.stop();
  await server
    .replica()
    .write(
      registration(nodeInput("lost", { kind: "machine" }), { checks: [healthCheck("critical")], skipNodeUpdate: true }),
    );
  expect((await call(b, "DELETE /deregister/cron?all")).body.count).toBe(1);
  expect(await listed()).toEqual(["a passing"]);
  for (const name of ["orphan-native", "orphan-consul"]) {
    expect((await server.call(`PUT /heartbeat/${name}`, undefined, admin)).status).toBe(404);
    await REGISTER.native(server, name);
    expect(await instancesOf(name)).toEqual([`${AT.address} passing`]);
  }
  await REGISTER.consul(server, "orphan");
  expect((await instancesOf("orphan")).filter((one) => one.endsWith("passing"))).toHaveLength(1);
});

test("a wait for the own instance counts neither another host's, nor a result from before the registration", async () => {
  const { run, register } = await team("site");
  const wait = async (agent, timeout = "0s", id = "site") =>
    run(agent, `cluster wait --service site --id ${id} --timeout ${timeout}`);
  await register([a]);
  await untilCaughtUp(b);
  expect(await wait(b)).toMatchObject({ code: 1, problems: expect.stringContaining("no instance site of site on b") });
  for (const [agent, id] of [
    [b, "site@a"],
    [server, "site"],
  ])
    expect((await wait(agent, "2m", id)).problems).toContain("of site on a is passing");
  let status = 200;
  using application = Bun.serve({ port: 0, hostname: "127.0.0.1", fetch: () => new Response("", { status }) });
  // The threshold keeps the old result, as a long interval would.
  const check = { name: "http", http: application.url.href, interval: "1s", failure_threshold: 100 };
  await register([b], { checks: [check] });
  expect((await wait(b, "2m")).problems).toContain("of site on b is passing");
  status = 500;
  await register([b], { checks: [check] });
  expect(await wait(b)).toMatchObject({ code: 1, problems: expect.stringContaining("since its registration") });
  status = 200;
  expect((await wait(b, "2m")).code).toBe(0);
});

test("without a usable cache, a request that names its instance still works, and no other reaches another host", async () => {
  const { call, run, register, listed } = await team("jobs");
  await register([a]);
  await register([server], { id: "external" });
  const getters = Object.getOwnPropertyDescriptors(RegistryCache.prototype);
  Object.defineProperties(RegistryCache.prototype, {
    isReady: { get: () => false },
    isUnreadable: { get: () => true },
  });
  try {
    expect((await run(c, "service maintenance jobs --enable --id jobs@a")).problems).toContain("of jobs on a into");
    expect((await call(c, "DELETE /deregister/jobs?id=external")).status).toBe(200);
    for (const request of [
      "GET /services/jobs?id=jobs",
      "DELETE /deregister/jobs?id=jobs",
      "DELETE /deregister/jobs",
      "DELETE /deregister/jobs?all",
    ])
      expect([request, (await call(c, request)).status]).toEqual([request, 503]);
  } finally {
    Object.defineProperties(RegistryCache.prototype, getters);
  }
  expect(await listed()).toEqual(["a maintenance"]);
});

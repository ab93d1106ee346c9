import { describe, expect, test } from "bun:test";
import { createWorld, row, textOf } from "./world.ts";

describe.each(["server", "client"])("at a %s", (role) => {
  test("a query resolves by each form of its name, with its TTL or else the service's", async () => {
    const world = createWorld([], { ttlOf: () => 9 });
    world.setQuery("Main.DB", { service: "db" }, { ttl: "30s" });
    world.setQuery("plain", { service: "db" });
    world.setQuery("empty", { service: "none" });
    const { ask, message } = world[role];
    for (const name of ["main.db.query", "MAIN.db.query.west", "_main.db._tcp.query.west.dc"])
      expect(await ask(`${name}.consul`, "SRV")).toBe("NOERROR local.node.west.consul:80/1");
    expect([await ask("db.query.consul"), await ask("empty.query.consul")]).toEqual(["NOERROR", "NXDOMAIN"]);
    expect((await message("main.db.query.consul")).answers[0].ttl).toBe(30);
    expect((await message("plain.query.consul")).answers[0].ttl).toBe(9);
  });

  test("a failover names the other datacenter, and is an error while that is down", async () => {
    const world = createWorld([row("web", "n1", "10.2.0.1")]);
    world.setQuery("web", { service: "web", datacenters: ["east"] });
    expect(await world[role].ask("web.query.consul", "SRV")).toBe("NOERROR n1.node.east.consul:80/5");
    world.east.state = "down";
    await world.clock.pass(1000);
    expect(await world[role].ask("web.query.consul")).toBe("SERVFAIL");
  });

  test("queries that wait for a frozen datacenter leave one with local instances alone", async () => {
    const world = createWorld();
    const { ask } = world[role];
    for (const service of ["db", "gone"]) world.setQuery(service, { service, nearestCount: 1 });
    world.setQuery(
      "",
      { service: "${name.full}", nearestCount: 1 },
      { template: { pattern: "", removesEmptyTags: false } },
    );
    world.east.state = "frozen";
    const flood = Array.from({ length: 3000 }, async (_, at) =>
      ask(at % 15 === 1 ? `s${at}.query.consul` : "gone.query.consul"),
    );
    await world.clock.settle();
    expect(await ask("db.query.consul")).toBe("NOERROR 10.1.0.1");
    await world.clock.pass(1500);
    expect(new Set(await Promise.all(flood))).toEqual(new Set(["SERVFAIL"]));
    expect(await ask("_db._tcp.query.consul")).toBe("NOERROR 10.1.0.1");
  });

  test("a failover merges the spellings of a service", async () => {
    const world = createWorld([row("web", "n1", "10.2.0.1", { status: "critical" }), row("Web", "n2", "10.2.0.2")]);
    world.setQuery("web", { service: "web", nearestCount: 1 });
    expect(await world[role].ask("web.query.consul")).toBe("NOERROR 10.2.0.2");
  });

  test("a remote query has its TTL, and keeps instances whose checks it ignores", async () => {
    const world = createWorld();
    world.east.bodies["query/web"] = {
      Nodes: [row("web", "n1", "10.2.0.1", { status: "critical" })],
      DNS: { TTL: "7s" },
    };
    const { answers } = await world[role].message("web.query.east.consul", "SRV");
    expect(answers).toMatchObject([{ ttl: 7, data: { target: "n1.node.east.consul" } }]);
  });

  test.each([
    ["_agent", ["10.1.0.1", "10.1.0.2"]],
    ["N3", ["10.1.0.3", "10.1.0.4"]],
  ])("Near %s sorts that node first and its zone second", async (near, first) => {
    const world = createWorld([], { preferredMeta: ["zone", "a"] });
    for (const [at, zone] of ["a", "a", "b", "b", "c", "c"].entries())
      world.register("web", at === 0 ? "local" : `n${at + 1}`, `10.1.0.${at + 1}`, { meta: [["zone", zone]] });
    world.setQuery("web", { service: "web", near });
    const orders = [];
    for (let count = 0; count < 40; count += 1)
      orders.push((await world[role].message("web.query.consul")).answers.map(textOf));
    expect(new Set(orders.map((order) => `${order.length} ${order.slice(0, 2)}`))).toEqual(
      new Set([`6 ${first.join()}`]),
    );
    expect(new Set(orders.map((order) => order[2])).size).toBeGreaterThan(1);
  });
});

test("a server shows a changed query or instance at once", async () => {
  const { server, setQuery, register } = createWorld();
  register("web", "n2", "10.1.0.2");
  setQuery("q", { service: "db" });
  expect(await server.ask("q.query.consul")).toBe("NOERROR 10.1.0.1");
  setQuery("q", { service: "web" });
  expect(await server.ask("q.query.consul")).toBe("NOERROR 10.1.0.2");
  register("web", "n2", "10.1.0.2", { status: "critical" });
  expect(await server.ask("q.query.consul")).toBe("NXDOMAIN");
});

test("a server waits for no failover once a local instance is back", async () => {
  const { server, east, clock, setQuery, register } = createWorld();
  setQuery("web", { service: "web", nearestCount: 1 });
  east.state = "frozen";
  const earlier = server.ask("web.query.consul");
  register("web", "n2", "10.1.0.2");
  const later = server.ask("web.query.consul");
  await clock.settle();
  await clock.pass(1500);
  expect([await earlier, await later]).toEqual(["SERVFAIL", "NOERROR 10.1.0.2"]);
});

test("a client agent finds a new link at once, and its last list stands in for a frozen or missing server", async () => {
  const { client, clock, east, link } = createWorld([row("web", "n1", "10.2.0.1")]);
  const { list } = east.links;
  east.links.list = () => [];
  expect(await client.ask("web.service.east.consul")).toBe("NXDOMAIN");
  east.links.list = list;
  await clock.pass(1000);
  expect(await client.ask("web.service.east.consul")).toBe("NOERROR 10.2.0.1");
  link.server.call = async () => new Promise(() => undefined);
  await clock.pass(1000);
  const first = client.ask("web.service.typo.consul");
  await clock.pass(100);
  expect(client.send("db.consul")).toBeInstanceOf(Uint8Array);
  expect(await first).toBe("NXDOMAIN");
  link.server = undefined;
  await clock.pass(100_000);
  for (const name of ["db.consul", "web.service.typo.consul"]) expect(await client.ask(name)).toBe("NXDOMAIN");
});

test("a client agent fails over within 2 s, and comes back as fast", async () => {
  const { client, clock, setQuery, register } = createWorld([row("db", "n1", "10.2.0.1")]);
  setQuery("db", { service: "db", nearestCount: 1 });
  for (const [status, address] of [
    ["passing", "10.1.0.1"],
    ["critical", "10.2.0.1"],
    ["passing", "10.1.0.1"],
  ]) {
    register("db", "local", "10.1.0.1", { status });
    for (let count = 0; count < 20; count += 1) await client.ask("db.query.consul").then(async () => clock.pass(100));
    expect(await client.ask("db.query.consul")).toBe(`NOERROR ${address}`);
  }
});

test("a client agent without a server keeps its last results until dns.max_stale", async () => {
  const { client, clock, link, setQuery } = createWorld([row("web", "n1", "10.2.0.1")]);
  setQuery("db", { service: "db" });
  const all = async (...names) => Promise.all(names.map(async (name) => client.ask(`${name}.consul`)));
  const before = await all("db.query", "web.service.east", "east", "north");
  link.server = undefined;
  await clock.pass(59_000);
  expect(await all("db.query", "web.service.east", "east", "north", "new.query")).toEqual([...before, "SERVFAIL"]);
  await clock.pass(1000);
  expect(await all("db.query", "web.service.east")).toEqual(["SERVFAIL", "SERVFAIL"]);
});

const NEWS = {
  "is gone": ({ apply }) => apply({ kind: "registry-deregister", node: "old", serviceId: "old" }),
  "is critical": ({ register }) => register("db", "old", "10.1.0.2", { tags: ["main"], status: "critical" }),
  "has a warning": ({ register }) => register("db", "old", "10.1.0.2", { tags: ["main"], status: "warning" }),
  "has lost its tag": ({ register }) => register("db", "old", "10.1.0.2"),
  "has moved": ({ register }) => register("db", "old", "10.1.0.3", { tags: ["main"] }),
  "is on a changed node": ({ register }) => register("db", "old", "10.1.0.2", { tags: ["main"], meta: [["a", "b"]] }),
};

test.each(Object.keys(NEWS))("a client agent without a server omits an instance that %s", async (news) => {
  const world = createWorld([row("web", "n1", "10.2.0.1")]);
  const { client, clock, link, register, setQuery } = world;
  register("db", "old", "10.1.0.2", { tags: ["main"] });
  setQuery("db", { service: "db" });
  setQuery("main", { service: "db", tags: ["main"], isOnlyPassing: true });
  setQuery("web", { service: "web", nearestCount: 1 });
  const all = async () => Promise.all(["db", "main", "web"].map(async (name) => client.ask(`${name}.query.consul`)));
  const before = await all();
  expect(before).toEqual(["NOERROR 10.1.0.1 10.1.0.2", "NOERROR 10.1.0.2", "NOERROR 10.2.0.1"]);
  link.server = undefined;
  register("other", "elsewhere", "10.1.0.9");
  await clock.pass(2000);
  expect(await all()).toEqual(before);
  NEWS[news](world);
  expect(await all()).toEqual(["NOERROR 10.1.0.1", "SERVFAIL", "NOERROR 10.2.0.1"]);
});

test("a client agent without a server does not repeat that a query had no instance", async () => {
  const { client, clock, link, setQuery } = createWorld();
  setQuery("late", { service: "late" });
  expect(await client.ask("late.query.consul")).toBe("NXDOMAIN");
  link.server = undefined;
  await clock.pass(2000);
  expect(await client.ask("late.query.consul")).toBe("SERVFAIL");
});

test("junk names cost a client agent's server few calls", async () => {
  const { client, connection } = createWorld();
  for (let at = 0; at < 300; at += 1)
    for (const name of [`host${at}`, `a.b${at}.com`, `web.service.dc${at}`])
      expect(await client.ask(`${name}.consul`)).toBe("NXDOMAIN");
  expect(connection.callCount).toBe(1);
  for (let at = 0; at < 300; at += 1) await client.ask(`q${at}.query.consul`);
  expect(connection.callCount).toBe(101);
});

test("a server that cannot handle the call gives an error", async () => {
  const { client, link } = createWorld();
  link.server.call = async () => ({ kind: "answer", body: new Uint8Array(0) });
  expect(await client.ask("web.query.consul")).toBe("SERVFAIL");
});

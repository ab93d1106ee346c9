import { describe, expect, test } from "bun:test";
import { foundFormat, lookupFormat } from "../../../src/agent/protocol/dns-lookup.ts";
import { format } from "../../../src/base/index.ts";
import { OutputGate } from "../../../src/fsm/index.ts";
import { createWorld, row, textOf } from "./world.ts";

const ROWS = [
  row("web", "n1", "10.2.0.1", { Tags: ["V2", "a.b"] }),
  row("web", "n2", "10.2.0.2", { Address: "10.2.9.2", status: "warning" }),
  row("web", "n3", "10.2.0.3", { status: "critical" }),
  row("down", "n3", "10.2.0.3", { status: "critical" }),
  row("Mixed", "N4.Example", "10.2.0.4"),
  row("api.v2", "n1", "10.2.0.1", { Tags: ["blue"] }),
  row("six", "n1", "10.2.0.1", { Address: "fd00::5" }),
  row("far", "n1", "10.2.0.1", { Address: "db.example.com" }),
  row("inner", "n1", "10.2.0.1", { Address: "six.service.consul" }),
  row("back", "n1", "10.2.0.1", { Address: "db.service.west.consul" }),
  row("self", "n1", "10.2.0.1", { Address: "self.service.consul" }),
  row("named", "n5", "n1.node.consul"),
  row("long", "n1", "10.2.0.1", { Address: "a.".repeat(200) }),
  row("Both", "n1", "10.2.0.1"),
  row("both", "n4", "10.2.0.4"),
  row("loop", "n.".repeat(200), "10.2.0.1", { Address: "loop.service.consul" }),
  row("a/b?c#", "n1", "10.2.0.1"),
];
const BOTH = "NOERROR 10.2.0.1 10.2.9.2";

describe.each(["server", "client"])("at a %s", (role) => {
  test.each([
    ["web.service.east", "A", BOTH],
    ["WEB.Service.EAST.dc", "A", BOTH],
    ["_web._tcp.east", "A", BOTH],
    ["v2.web.service.east", "A", "NOERROR 10.2.0.1"],
    ["a.b.web.service.east", "A", "NOERROR 10.2.0.1"],
    ["_web._v2.service.east", "SRV", "NOERROR n1.node.east.consul:80/5"],
    ["web.service.east", "SRV", "NOERROR 0a020902.addr.east.consul:80/2 n1.node.east.consul:80/5"],
    ["mixed.service.east", "A", "NOERROR 10.2.0.4"],
    ["both.service.east", "A", "NOERROR 10.2.0.1 10.2.0.4"],
    ["loop.service.east", "A", "NOERROR"],
    ["blue.api.v2.service.east", "A", "NOERROR 10.2.0.1"],
    ["a/b?c#.service.east", "A", "NOERROR 10.2.0.1"],
    ["six.service.east", "AAAA", "NOERROR fd00::5"],
    ["far.service.east", "A", "NOERROR db.example.com"],
    ["inner.service.east", "AAAA", "NOERROR fd00::5 six.service.east.consul"],
    ["back.service.east", "A", "NOERROR 10.1.0.1 db.service.west.consul"],
    ["self.service.east", "A", "NOERROR 10.2.0.1 n1.node.east.consul"],
    ["n5.node.east", "A", "NOERROR 10.2.0.1 n1.node.east.consul"],
    ["n4.example.node.east", "TXT", "NOERROR rack=r1"],
    ["0a020902.addr.east", "A", "NOERROR 10.2.9.2"],
    ...`east east.dc service.east node.east addr.east query.east query _tcp.query _tcp.east _tcp.service.east
      b.web.service.east v2.service.east example.node.east six.service.east long.service.east`
      .split(/\s+/)
      .map((name) => [name, "A", "NOERROR"]),
    ...`north web.service.north 0a020902.addr.north web.other.east none.service.east down.service.east db.service.east
      v9.web.service.east none.node.east local.node.east xyz.addr.east none.query.east none.query _._tcp.east`
      .split(/\s+/)
      .map((name) => [name, "A", "NXDOMAIN"]),
  ])("%s %s is %s", async (name, type, wanted) => {
    expect(await createWorld(ROWS)[role].ask(`${name}.consul`, type)).toBe(wanted);
  });

  test("SRV records bring their addresses, and have the TTL of dns.ttl", async () => {
    const world = createWorld(ROWS, { ttlOf: (service) => (service === "web" ? 30 : 0) });
    const { id, answers, additionals } = await world[role].message("web.service.east.consul", "SRV");
    expect([id, ...answers.map(({ ttl }) => ttl)]).toEqual([7, 30, 30]);
    expect(additionals.map(textOf).toSorted()).toEqual(["10.2.0.1", "10.2.9.2"]);
  });

  test("dns.only_passing applies", async () => {
    expect(await createWorld(ROWS, { onlyPassing: true })[role].ask("web.service.east.consul")).toBe(
      "NOERROR 10.2.0.1",
    );
  });

  test("a large service is truncated over UDP, and whole over TCP", async () => {
    const world = createWorld(Array.from({ length: 200 }, (_, at) => row("many", `n${at}`, `10.2.1.${at}`)));
    expect((await world[role].message("many.service.east.consul")).flag_tc).toBe(true);
    expect((await world[role].message("many.service.east.consul", "A", "tcp")).answers).toHaveLength(200);
  });

  test("a local CNAME leads there, and its answer is not kept", async () => {
    const world = createWorld(ROWS);
    world.register("alias", "n9", "10.1.0.9", { address: "v2.web.service.east.consul" });
    expect(await world[role].ask("alias.service.consul")).toBe("NOERROR 10.2.0.1 v2.web.service.east.consul");
    expect(await world[role].ask("v2.web.service.east.consul")).toBe("NOERROR 10.2.0.1");
    world.east.state = "down";
    await world.clock.pass(1000);
    for (const name of [
      "alias.service.consul",
      "v2.web.service.east.consul",
      "n1.node.east.consul",
      "q.query.east.consul",
    ])
      expect(await world[role].ask(name)).toStartWith("SERVFAIL");
    expect(await world[role].ask("0a020902.addr.east.consul")).toBe("NOERROR 10.2.9.2");
  });

  test("a circle of names through both datacenters ends", async () => {
    const world = createWorld([row("trip", "n1", "10.2.0.1", { Address: "round.service.west.consul" })]);
    world.register("round", "n9", "10.1.0.9", { address: "trip.service.east.consul" });
    expect(await world[role].ask("round.service.consul")).toStartWith("SERVFAIL");
  });

  test("a chain of slow lookups has one deadline", async () => {
    const hops = [1, 2, 3].map((at) => row(`hop${at}`, "n1", "10.2.0.1", { Address: `hop${at + 1}.service.consul` }));
    const world = createWorld(hops);
    world.east.delayMs = 600;
    let response;
    void world[role].ask("hop1.service.east.consul").then((text) => (response = text));
    for (let count = 0; count < 20; count += 1) await world.clock.pass(count === 0 ? 0 : 100);
    expect(response).toBe("SERVFAIL");
  });

  test("a flood at a frozen datacenter delays no local name, and fails within 2 s", async () => {
    const world = createWorld(ROWS);
    world.setQuery("db", { service: "db" });
    await world[role].ask("web.service.east.consul");
    await world.clock.pass(1000);
    world.east.state = "frozen";
    const flood = Array.from({ length: 3000 }, async (_, at) => world[role].ask(`s${at}.service.east.consul`));
    await world.clock.settle();
    expect(new Set(world.east.paths).size).toBe(2);
    expect(world[role].send("db.service.consul")).toBeInstanceOf(Uint8Array);
    expect(await world[role].ask("db.query.consul")).toBe("NOERROR 10.1.0.1");
    await world.clock.pass(1799);
    expect(new Set(await Promise.all(flood))).toEqual(new Set(["SERVFAIL"]));
  });

  test("the agent's own rules judge each row, and SRV names no node that they hide", async () => {
    const world = createWorld(ROWS, { mayReadInstance: (_, node) => node === "n1", mayReadNode: () => false });
    expect(await world[role].ask("web.service.east.consul", "SRV")).toBe("NOERROR 0a020001.addr.east.consul:80/5");
    for (const name of ["mixed.service.east.consul", "n1.node.east.consul"])
      expect(await world[role].ask(name)).toBe("NXDOMAIN");
  });

  test("the output gate withholds what the rules have missed", async () => {
    const world = createWorld(ROWS, { gate: () => new OutputGate(() => false) });
    expect([await world[role].ask("web.service.east.consul"), world.errors.length]).toEqual(["SERVFAIL", 1]);
  });

  test.each([
    [undefined],
    ["text"],
    [[7]],
    [[{ ...ROWS[0], Checks: undefined }]],
    [[row("web", "n1", "10.2.0.1", { Port: 70_000 })]],
    [[row("web", "n".repeat(2000), "10.2.0.1")]],
    [[row("other", "n1", "10.2.0.1")]],
  ])("an invalid response is a failure: %#", async (body) => {
    const world = createWorld(ROWS);
    world.east.bodies["health/service"] = body;
    expect([await world[role].ask("web.service.east.consul"), world.errors]).toEqual(["SERVFAIL", []]);
  });
});

test("a label that a URL would resolve is in no path", async () => {
  const { east, link } = createWorld(ROWS);
  for (const kind of ["service", "node", "query"])
    for (const label of [".", "..", "\0"]) {
      const lookup = { kind, datacenter: "east", labels: [label], isAnonymous: true, onlyPassing: false };
      const { body } = await link.server.call("dns", format.encode(lookupFormat, lookup));
      expect(format.decode(foundFormat, body)).toEqual({ kind: "missing" });
    }
  expect(east.paths.filter((path) => !/^\/v1\/catalog\/(?:services|nodes)\?/.test(path))).toEqual([]);
});

test("a result has no more of a huge row than a DNS message holds", async () => {
  const huge = "x".repeat(1_000_000);
  const { link } = createWorld([{ ...row("web", "n1", ""), Node: { Node: "n1", Address: huge, Meta: { huge } } }]);
  for (const [kind, label] of Object.entries({ service: "web", node: "n1" })) {
    const lookup = { kind, datacenter: "east", labels: [label], isAnonymous: true, onlyPassing: false };
    const { body } = await link.server.call("dns", format.encode(lookupFormat, lookup));
    expect([format.decode(foundFormat, body).kind === "failed", body.length < 100]).toEqual([false, true]);
  }
});

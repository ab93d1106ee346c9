// Links while one side lacks a quorum, is behind, or has changed.
import { afterEach, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { allDatacenters, linksWith, UnlinkedError } from "../../../src/app/index.ts";
import { Link } from "../../../src/datacenter/link.ts";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { SOON_MISSED, startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "../agent.ts";
import { asAdmin, link, startDatacenter, untilLink } from "../linked.ts";

afterEach(stopAgents);

const lasting = () => ({ datacenter: "west", port: freePorts(1)[0], data_dir: join(temporaryFolder(), "west") });

/** It learns of `west` by catching up, unless that fails. */
function serverBehind(failure?: string, { isReplaying = true, names = [] } = {}) {
  const replica = {
    isCatchingUp: () => isReplaying,
    hasCaughtUp: () => !isReplaying,
    prepareRead: async () => {
      if (failure !== undefined) return { kind: failure };
      [isReplaying, names] = [false, ["west"]];
      return undefined;
    },
  };
  return { role: "server", datacenter: "east", replica, datacenters: { list: () => names.map((name) => ({ name })) } };
}

test("a server catches up before it denies a link, and otherwise asks for a retry", async () => {
  const outcome = async (server, name = "west") =>
    linksWith(server, name).then(
      () => "linked",
      (error) => (error instanceof UnlinkedError ? "unlinked" : error.status),
    );
  const running = { isReplaying: false };
  expect(await outcome(serverBehind(undefined, running))).toBe("linked");
  expect(await outcome(serverBehind(), "north")).toBe("unlinked");
  expect(await outcome(serverBehind("timeout", running))).toBe(503);
  expect(await outcome(serverBehind("no-leader"))).toBe(503);
  expect(await outcome(serverBehind("no-leader", { ...running, names: ["north"] }))).toBe(503);
  expect(await outcome(serverBehind("no-leader", running))).toBe("unlinked");
  expect(await allDatacenters(serverBehind())).toEqual(["east", "west"]);
  expect(await allDatacenters(serverBehind("timeout")).catch(({ status }) => status)).toBe(503);
  expect(await allDatacenters(serverBehind("no-leader", running))).toEqual(["east"]);
});

test("a client agent that never got the list does not make one up", async () => {
  const peer = `127.0.0.1:${freePorts(1)[0]}`;
  const server = await startAgent({ "raft.bootstrap": true, "raft.bind_addr": peer, "raft.join_tokens": ["secret"] });
  const machine = await startMachine([peer], { "raft.node_name": "machine" });
  await until("it serves from its cache", async () => (await machine.call("GET /v1/catalog/nodes")).headers, {
    is: (headers) => headers.get("x-consul-effective-consistency") === "stale",
  });
  await server.stop();
  const { status, text } = await machine.call("GET /v1/catalog/datacenters");
  expect([status, text]).toEqual([500, expect.stringContaining("cannot tell which datacenters are linked")]);
  expect((await machine.call("GET /health/live?dc=north")).status).toBe(200);
});

test("a side without a quorum is listed as stale, comes last in a failover, and serves no consistent one", async () => {
  const west = await startCluster({ datacenter: "west", ...SOON_MISSED }, 2);
  const [east, north] = [await startDatacenter("east"), await startDatacenter("north")];
  for (const site of [west.leader, north]) {
    await link(site, east);
    await site.call("PUT /v1/catalog/register", { Node: "n", Address: "127.0.0.7", Service: { Service: "web" } });
  }
  await west.untilApplied();
  await east.call("POST /v1/query", {
    Name: "web",
    Service: { Service: "web", Failover: { Datacenters: ["west", "north"] } },
  });
  const execute = async (query = "") => east.call(`GET /v1/query/web/execute${query}`);
  const untilFrom = async (name: string) =>
    until(`the query is served by ${name}`, execute, { is: ({ body }) => body?.Datacenter === name });
  await untilFrom("west");
  await west.leader.stop();
  await until("west is stale", async () => (await untilLink(east, "west", "up")).stale);
  await untilFrom("north");
  // The datacenter without a leader is the nearer one.
  const roundTrip = Object.getOwnPropertyDescriptor(Link.prototype, "roundTripMs");
  Object.defineProperty(Link.prototype, "roundTripMs", {
    get() {
      return this.isStale ? 1 : 50;
    },
  });
  try {
    await east.call("POST /v1/query", { Name: "near", Service: { Service: "web", Failover: { NearestN: 1 } } });
    const nearest = async () => (await east.call("GET /v1/query/near/execute")).body?.Datacenter;
    await until("the nearest datacenter with a leader serves the query", nearest, { equals: "north" });
  } finally {
    Object.defineProperty(Link.prototype, "roundTripMs", roundTrip);
  }
  await north.stop();
  expect(Number((await untilFrom("west")).headers.get("x-consul-lastcontact"))).toBeGreaterThan(0);
  for (const query of ["?consistent", "?max_stale=1s"])
    await until(`${query} fails`, async () => (await execute(query)).text.includes("too old"));
});

test("a template reads the services and nodes of a side without a quorum", async () => {
  const west = await startCluster({ datacenter: "west", ...SOON_MISSED }, 2);
  const east = await startDatacenter("east");
  await link(west.leader, east);
  await west.leader.call("PUT /v1/catalog/register", { Node: "n", Address: "127.0.0.7", Service: { Service: "web" } });
  await west.untilApplied();
  await west.leader.stop();
  await until("west is stale", async () => (await untilLink(east, "west", "up")).stale);
  const [input, output] = ["in", "out"].map((name) => join(temporaryFolder(), name));
  const parts = [
    '{{ range service "web@west" }}{{ .Address }}{{ end }}',
    '{{ range services "@west" }}{{ if eq .Name "web" }}web{{ end }}{{ end }}',
    '{{ range nodes "@west" }}{{ if eq .Node "n" }}n{{ end }}{{ end }}',
    '{{ with node "none@west" }}{{ end }}{{ len datacenters }}',
  ];
  writeFileSync(input, parts.join(" "));
  for (const { url } of [east, west.followers[0]]) {
    rmSync(output, { force: true });
    expect((await konsul(["watch", "--once", "--template", `${input}:${output}`], { url })).code).toBe(0);
    expect(readFileSync(output, "utf8")).toBe("127.0.0.7 web n 2");
  }
});

test("with ACLs, a side without a quorum is down once it refuses reads", async () => {
  const west = await startCluster(
    { datacenter: "west", "acl.enabled": true, "acl.max_stale": "1s", ...SOON_MISSED },
    2,
  );
  const east = await startDatacenter("east", { "acl.enabled": true });
  await link({ url: west.leader.url, token: west.token }, east);
  await west.leader.stop();
  expect((await untilLink(east, "west", "down")).error).toContain("acl.max_stale");
});

test("ACLs on one side alone take the link down, on both sides", async () => {
  const settings = lasting();
  const [east, west] = [await startDatacenter("east"), await startDatacenter("west", settings)];
  await link(east, west);
  await west.stop();
  const guarded = await startDatacenter("west", { ...settings, "acl.enabled": true });
  expect((await untilLink(guarded, "east", "down")).error).toStartWith("ACLs are enabled only here");
  await until("east names the cause", async () => (await east.call("GET /v1/catalog/nodes?dc=west")).text, {
    is: (text) => text.includes("ACLs are enabled only in west"),
  });
});

test("a recovered cluster keeps its link", async () => {
  const raft = { "raft.bootstrap": true, "raft.bind_addr": `127.0.0.1:${freePorts(1)[0]}`, "raft.join_tokens": ["s"] };
  const settings = { ...lasting(), ...raft };
  const [east, west] = [await startDatacenter("east"), await startDatacenter("west", settings)];
  await link(east, west);
  await west.stop();
  const to = join(temporaryFolder(), "recovered");
  expect(await konsul(["recover", "--from", settings.data_dir, "--to", to])).toMatchObject({ code: 0 });
  const recovered = await startAgent({ ...settings, data_dir: to });
  for (const [name, site] of Object.entries({ west: east, east: recovered })) {
    await until("it writes", async () => asAdmin(site, `PUT /kv/a?dc=${name}`, "1"), {
      is: ({ status }) => status === 200,
    });
  }
});

// A new instance is critical until its checks have run. That time is an outage only if a check fails.
import { createServer } from "node:http2";
import { afterAll, afterEach, describe, expect, test } from "bun:test";
import { CHECK_KINDS } from "../../../src/fsm/registry/check-row.ts";
import { UNCHECKED } from "../../../src/fsm/index.ts";
import { expectListed } from "../../listed.ts";
import { until } from "../../until.ts";
import { startAgent, startCluster, startMachine, stopAgents, untilBody, useSkippingClock } from "../agent.ts";

const http = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("ok") });
const udp = await Bun.udpSocket({
  hostname: "127.0.0.1",
  socket: { data: (socket, data, port, address) => void socket.send(data, port, address) },
});
const grpc = createServer((request, response) => {
  request.resume();
  response.writeHead(200, { "content-type": "application/grpc" });
  response.addTrailers({ "grpc-status": "0" });
  // One message with the status SERVING.
  response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
});
await new Promise((resolve) => grpc.listen(0, "127.0.0.1", resolve));

afterEach(stopAgents);
afterAll(async () => {
  udp.close();
  grpc.close();
  await http.stop(true);
});

const at = (port) => `127.0.0.1:${port}`;
const RUN = { Interval: "1h", Timeout: "1m" };
const NATIVE_RUN = { interval: "1h", timeout: "1m" };
/** A check of each kind that passes its first run. */
const OF_CONSUL = {
  ttl: { TTL: "1h" },
  http: { HTTP: http.url.href, ...RUN },
  tcp: { TCP: at(http.port), ...RUN },
  udp: { UDP: at(udp.port), ...RUN },
  grpc: { GRPC: at(grpc.address().port), ...RUN },
  h2ping: { H2PING: at(grpc.address().port), H2PingUseTLS: false, ...RUN },
  script: { Args: ["sh", "-c", ":"], ...RUN },
  alias: { AliasService: "plain" },
};
const OF_NATIVE = {
  http: { http: http.url.href, ...NATIVE_RUN },
  tcp: { tcp: at(http.port), ...NATIVE_RUN },
  ttl: { ttl: "1h" },
};
const SETTINGS = { "checks.allow": ["127.0.0.0/8"], "checks.scripts": true };

test("every kind of check that a registration can have is tested", () => {
  const others = ["none", "session"];
  expectListed("OF_CONSUL in first-results.test.ts", [...Object.keys(OF_CONSUL), ...others], CHECK_KINDS);
});

function callsOf(agent, server = agent) {
  const put = async (path, body) => expect(await agent.call(`PUT ${path}`, body)).toMatchObject({ status: 200 });
  /** Waits until the server knows that all checks of the service have this status. */
  const untilIs = async (name, wanted) =>
    untilBody(
      server,
      `GET /v1/health/checks/${name}`,
      (checks) => checks.length > 0 && checks.every(({ Status }) => Status === wanted),
    );
  return {
    put,
    untilIs,
    register: async (Name, ...Checks) => put("/v1/agent/service/register", { Name, Checks }),
    report: async (id, Status, Output = "") => put(`/v1/agent/check/update/${id}`, { Status, Output }),
    outages: async () =>
      (await server.call("GET /changes?outages&since=1h")).body.outages.map(({ service, output }) => [service, output]),
  };
}

describe.each(["server", "client agent"])("at a %s", (place) => {
  async function start() {
    const { peers, leader } = await startCluster(SETTINGS, 1);
    return callsOf(place === "server" ? leader : await startMachine(peers, SETTINGS), leader);
  }

  test("checks that pass their first run leave no outage, in either API", async () => {
    const { put, register, report, untilIs, outages } = await start();
    await register("plain");
    const ofConsul = { ...OF_CONSUL, all: Object.values(OF_CONSUL).filter(({ TTL }) => TTL === undefined) };
    for (const [kind, checks] of Object.entries(ofConsul)) await register(`consul-${kind}`, ...[checks].flat());
    const ofNative = { ...OF_NATIVE, all: [OF_NATIVE.http, OF_NATIVE.tcp] };
    for (const [kind, checks] of Object.entries(ofNative))
      await put("/register", { name: `native-${kind}`, address: "127.0.0.1", port: 80, checks: [checks].flat() });
    await untilIs("consul-ttl", "critical");
    await report("service:consul-ttl", "passing");
    for (const kind of Object.keys(ofConsul)) await untilIs(`consul-${kind}`, "passing");
    for (const kind of Object.keys(ofNative)) await untilIs(`native-${kind}`, "passing");
    expect(await outages()).toEqual([]);
  });

  test("a first run that fails is an outage, in either API", async () => {
    const { put, register, untilIs, outages } = await start();
    let status = 500;
    using target = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("", { status }) });
    await register("a", { HTTP: target.url.href, Interval: "1s" });
    await put("/register", { name: "b", port: 80, checks: [{ http: target.url.href, interval: "1s" }] });
    await until("both have failed", outages, {
      is: (all) => all.filter(([, text]) => text !== "" && text !== UNCHECKED).length === 2,
    });
    status = 200;
    for (const name of ["a", "b"]) await untilIs(name, "passing");
    expect(new Set((await outages()).map(([name]) => name))).toEqual(new Set(["a", "b"]));
  });
});

test("a new service of which one instance fails its first run is degraded, in either order", async () => {
  const agent = await startAgent(SETTINGS);
  const { put, untilIs } = callsOf(agent);
  let status = 500;
  using target = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("", { status }) });
  const urls = [target.url.href, http.url.href];
  for (const [name, ordered] of Object.entries({ a: urls, b: urls.toReversed() })) {
    for (const [port, url] of ordered.entries())
      await put("/register", { name, id: `${name}${port}`, port: port + 80, checks: [{ http: url, interval: "1s" }] });
    await untilBody(agent, `GET /v1/health/checks/${name}`, (all) => all.every(({ Output }) => /200|500/.test(Output)));
  }
  status = 200;
  for (const name of ["a", "b"]) await untilIs(name, "passing");
  const { incidents } = (await agent.call("GET /changes?outages&since=1h")).body;
  expect(incidents.flatMap(({ down }) => down)).toEqual([]);
  expect(new Set(incidents.flatMap(({ hurt }) => hurt))).toEqual(new Set(["a", "b"]));
});

test("a check that passes once its agent has set it back to unchecked has not failed", async () => {
  const { register, report, outages } = callsOf(await startAgent());
  await register("web", { CheckID: "up", Name: "up", TTL: "1h", Status: "passing" });
  await report("up", "critical", UNCHECKED);
  await report("up", "passing");
  expect(await outages()).toEqual([]);
});

describe("a check without an output", () => {
  const ttl = (CheckID, more = {}) => ({ CheckID, Name: CheckID, TTL: "1h", ...more });

  test("is excused for a minute after its registration, in the catalog too", async () => {
    const skip = useSkippingClock();
    const { put, register, report, outages } = callsOf(await startAgent());
    const inCatalog = async (Service, Status) =>
      put("/v1/catalog/register", {
        Node: "n1",
        Address: "10.0.0.1",
        Service: { Service },
        Check: { CheckID: Service, Name: Service, ServiceID: Service, Status },
      });
    for (const [name, ms] of Object.entries({ short: 20_000, long: 61_000 })) {
      await register(name, ttl(name));
      await inCatalog(`catalog-${name}`, "critical");
      skip(ms);
      await report(name, "passing");
      await inCatalog(`catalog-${name}`, "passing");
    }
    expect((await outages()).map(([name]) => name).toSorted()).toEqual(["catalog-long", "long"]);
  });

  test("is excused if it follows its instance at once, as Nomad's does, but not if it takes out an older one", async () => {
    const skip = useSkippingClock();
    const { put, register, report, outages } = callsOf(await startAgent());
    for (const [name, ms] of Object.entries({ new: 0, old: 61_000 })) {
      await register(name);
      skip(ms);
      await put("/v1/agent/check/register", ttl(name, { ServiceID: name }));
      await report(name, "passing");
    }
    expect(await outages()).toEqual([["old", ""]]);
  });

  test("is an outage while it lasts, and is none if its instance is deregistered first", async () => {
    const { put, register, outages } = callsOf(await startAgent(SETTINGS));
    await register("web", ttl("up"));
    await put("/register", { name: "mail", port: 25, checks: [{ ...OF_NATIVE.tcp, success_threshold: 2 }] });
    expect((await outages()).toSorted()).toEqual([
      ["mail", UNCHECKED],
      ["web", ""],
    ]);
    for (const id of ["web", "mail"]) await put(`/v1/agent/service/deregister/${id}`);
    expect(await outages()).toEqual([]);
  });

  test("is an outage if it has passed before", async () => {
    const { register, report, outages } = callsOf(await startAgent());
    await register("web", ttl("up", { Status: "passing" }));
    for (const status of ["critical", "passing"]) await report("up", status);
    expect(await outages()).toEqual([["web", ""]]);
  });

  test("is an outage if it is the node's, and failed before the registration", async () => {
    const { put, register, report, outages } = callsOf(await startAgent());
    await register("old");
    await put("/v1/agent/check/register", ttl("disk"));
    await register("web");
    await report("disk", "passing");
    expect((await outages()).map(([name]) => name).toSorted()).toEqual(["old", "web"]);
  });

  test("does not hide the failure of another check", async () => {
    const { register, report, outages } = callsOf(await startAgent());
    await register("web", ttl("a"), ttl("b"), ttl("c"));
    await report("b", "critical", "refused");
    for (const id of ["b", "a", "c"]) await report(id, "passing");
    expect(await outages()).toEqual([["web", "refused"]]);
  });
});

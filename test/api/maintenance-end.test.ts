// A failure from within a maintenance is an outage only if it outlasts the check's usual time to pass.
import { afterEach, describe, expect, test } from "bun:test";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { until } from "../until.ts";
import { startAgent, startCluster, startMachine, stopAgents, untilBody, useClock } from "./agent.ts";
import { storeAt, untilBackedUp, untilReady } from "./shared-store.ts";

afterEach(stopAgents);

const MAINTENANCES = { instance: "/v1/agent/service/maintenance/web", node: "/v1/agent/maintenance" };

/** Ends a maintenance during which a check with a TTL of a minute has failed. */
async function start(subject) {
  const real = createSystemClock();
  let skippedMs = 0;
  useClock({
    ...real,
    now: () => real.now() + skippedMs,
    wall: () => real.wall() + skippedMs,
    at: (at, task) => real.at(at - skippedMs, task),
  });
  const agent = await startAgent();
  await untilBody(agent, "GET /cluster/times", ({ times }) => times.length > 0);
  const put = async (path, body) => expect((await agent.call(`PUT ${path}`, body)).status).toBe(200);
  const report = async (Status, id = "up") => put(`/v1/agent/check/update/${id}`, { Status, Output: "refused" });
  const skip = (ms) => (skippedMs += ms);
  const Checks = [
    { CheckID: "up", Name: "up", TTL: "60s", Status: "passing" },
    { CheckID: "other", Name: "other", TTL: "1h", Status: "passing" },
  ];
  await put("/v1/agent/service/register", { Name: "web", Checks });
  await put(`${MAINTENANCES[subject]}?enable=true`);
  await report("critical");
  await Bun.sleep(3);
  await put(`${MAINTENANCES[subject]}?enable=false`);
  const read = async (path) => (await agent.call(`GET ${path}`)).body;
  /** The state in the status and in the list of services, and the outages of the history. The metrics must agree. */
  const views = async () => {
    const { counts } = await read("/cluster/attention");
    const { services } = await read("/services/?detail");
    const { outages } = await read("/changes?outages&since=1h");
    const { text } = await agent.call("GET /metrics");
    expect(text.includes('konsul_service_unhealthy{service_name="web",state="down"}')).toBe(counts.down === 1);
    return [counts.down, services[0].state, outages.map(({ to }) => (to === null ? "ongoing" : "over"))];
  };
  return { report, skip, views, read };
}

describe.each(["instance", "node"])("after the maintenance of its %s", (subject) => {
  test("a check that passes in time leaves no outage, and the instance is not discovered before", async () => {
    const { report, skip, views, read } = await start(subject);
    skip(26_000);
    expect(await views()).toEqual([0, "maintenance", []]);
    expect(await read("/v1/health/service/web?passing")).toEqual([]);
    await report("passing");
    skip(35_000);
    expect(await views()).toEqual([0, "passing", []]);
    const { instances } = await read("/services/web?detail");
    expect(instances[0].day.map(([kind]) => kind)).toEqual(["passing", "maintenance", "passing"]);
  });

  test("a check that stays critical is an outage since that end", async () => {
    const { report, skip, views, read } = await start(subject);
    expect(await views()).toEqual([0, "maintenance", []]);
    skip(70_000);
    expect(await views()).toEqual([1, "down", ["ongoing"]]);
    const { outages } = await read("/changes?outages&since=1h");
    const { instances } = await read("/services/web?detail");
    expect(Date.parse(outages[0].from)).toBe(instances[0].day.find(([kind]) => kind === "maintenance")[2]);
    await report("passing");
    expect(await views()).toEqual([0, "passing", ["over"]]);
  });

  test("a new failure is an outage at once", async () => {
    const { report, views } = await start(subject);
    await Bun.sleep(3);
    await report("critical", "other");
    expect(await views()).toEqual([1, "down", ["ongoing"]]);
  });
});

test.each(["instance", "node"])("the metrics name a service during the maintenance of one %s", async (subject) => {
  const agent = await startAgent();
  const samples = async () => (await agent.call("GET /metrics")).text.match(/^.*service_name=.*$/gm);
  const named = ['konsul_service_maintenance{service_name="web"} 1'];
  await agent.call("PUT /v1/agent/service/register", { Name: "web" });
  await agent.call(`PUT ${MAINTENANCES[subject]}?enable=true`);
  expect(await samples()).toEqual(named);
  const down = ['konsul_service_unhealthy{service_name="web",state="down"} 1'];
  for (const Status of ["critical", "warning", "passing"]) {
    const Check = { Name: "up", ServiceID: "web", Status };
    await agent.call("PUT /v1/catalog/register", {
      Node: "m",
      Address: "10.0.0.1",
      Service: { Service: "web" },
      Check,
    });
    expect(await samples()).toEqual(Status === "critical" ? down : named);
  }
  await agent.call(`PUT ${MAINTENANCES[subject]}?enable=false`);
  expect(await samples()).toBeNull();
});

test("after a restore at bootstrap, an outage begins with the history", async () => {
  const { settings } = storeAt();
  const first = await startAgent(settings);
  const Check = { CheckID: "up", Name: "up", ServiceID: "web", Status: "critical" };
  await first.call("PUT /v1/catalog/register", { Node: "m1", Address: "10.0.0.1", Service: { Service: "web" }, Check });
  await untilBackedUp(first);
  await first.stop();
  const restored = await startAgent(settings);
  await untilReady(restored);
  const { facts } = await untilBody(restored, "GET /cluster/servers", (body) => body.facts.history_since !== null);
  const { outages } = (await restored.call("GET /changes?outages&since=24h")).body;
  expect(outages).toMatchObject([{ service: "web", from: facts.history_since, to: null }]);
});

test("a client agent runs its checks at the end of a maintenance, wherever that is ended", async () => {
  const { peers, leader } = await startCluster({}, 1);
  const machine = await startMachine(peers, { "raft.node_name": "m1" });
  let runCount = 0;
  using target = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(`run ${(runCount += 1)}`) });
  await machine.call("PUT /v1/agent/service/register", {
    Name: "web",
    Check: { HTTP: target.url.href, Interval: "1h" },
  });
  await until("the first run", () => runCount > 0);
  const ofNode = { Node: "m1", CheckID: "_node_maintenance" };
  const ends: [path: string, end: () => Promise<unknown>][] = [
    [MAINTENANCES.instance, async () => machine.call(`PUT ${MAINTENANCES.instance}?enable=false`)],
    [MAINTENANCES.node, async () => machine.call(`PUT ${MAINTENANCES.node}?enable=false`)],
    [MAINTENANCES.instance, async () => leader.call("PUT /services/web/maintenance?enable=false")],
    [MAINTENANCES.node, async () => leader.call("PUT /v1/catalog/deregister", ofNode)],
  ];
  for (const [at, [path, end]] of ends.entries()) {
    await machine.call(`PUT ${path}?enable=true`);
    await untilBody(leader, "GET /v1/health/service/web?passing", ({ length }) => length === 0);
    const before = runCount;
    await end();
    await until(`a run after end ${at}`, () => runCount > before);
    await untilBody(leader, "GET /v1/health/service/web?passing", ({ length }) => length === 1);
  }
});

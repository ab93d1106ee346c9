// A report has the same effect during a maintenance as outside one, and leaves the maintenance as it is.
import { afterEach, expect, test } from "bun:test";
import { startCluster, startMachine, stopAgents } from "./agent.ts";

afterEach(stopAgents);

const ALIAS = { AliasService: "missing" };
const REGISTRATIONS = {
  timed: (name) => ["PUT /register", { name, address: "127.0.0.1", port: 80, ttl: "1h" }],
  plain: (name) => ["PUT /register", { name, address: "127.0.0.1", port: 80 }],
  compatible: (Name) => ["PUT /v1/agent/service/register", { Name, Check: { TTL: "1h" } }],
  active: (Name) => ["PUT /v1/agent/service/register", { Name, Check: ALIAS }],
};
const REPORTS = [
  (name) => [`PUT /health/check/service:${name}`, { status: "passing" }],
  (name) => [`PUT /health/check/service:${name}`, { status: "critical", output: "refused" }],
  (name) => [`PUT /heartbeat/${name}`],
  (name) => [`PUT /health/check/service:${name}`, { status: "warning" }],
  (name) => [`PUT /v1/agent/check/fail/service:${name}`],
  (name) => [`PUT /v1/agent/check/update/service:${name}`, { Status: "warning" }],
  (name) => [`PUT /health/check/service:${name}`, { status: "passing", output: "well" }],
];

test.each(["leader", "follower", "client agent"])("reports at a %s keep a maintenance", async (place) => {
  const { peers, leader, followers } = await startCluster({}, place === "follower" ? 3 : 1);
  const agent = place === "client agent" ? await startMachine(peers) : (followers[0] ?? leader);
  const checksOf = async (name) =>
    place === "client agent"
      ? Object.values((await agent.call("GET /v1/agent/checks")).body).filter((one) => one.ServiceName === name)
      : (await agent.call(`GET /v1/health/checks/${name}?consistent`)).body;
  const maintenanceOf = async (name) => (await checksOf(name)).find(({ CheckID }) => CheckID.startsWith("_"));
  const effectOf = async (request, name) => {
    const { status } = await agent.call(...request(name));
    const { Name, Type, Status, Output } =
      (await checksOf(name)).find((one) => one.CheckID === `service:${name}`) ?? {};
    // An alias check writes its own output at any time.
    return [status, Name?.replace(name, ""), Type, Status, Type === "alias" ? "" : Output];
  };
  for (const [name, register] of Object.entries(REGISTRATIONS)) {
    for (const one of [name, `twin-${name}`]) expect((await agent.call(...register(one))).status).toBe(200);
    await agent.call(`PUT /services/${name}/maintenance?enable=true`);
    const maintenance = await maintenanceOf(name);
    expect(maintenance.Type).toBe("maintenance");
    for (const request of [...REPORTS, register]) {
      const what = JSON.stringify(request(name));
      expect(await effectOf(request, name), what).toEqual(await effectOf(request, `twin-${name}`));
      expect(await maintenanceOf(name), what).toEqual(maintenance);
    }
  }
});

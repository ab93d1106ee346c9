// What an operator has declared or begun at a client agent stays in effect.
import { afterEach, expect, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readServiceFiles, parseServiceFiles } from "../../../src/agent/declared-services.ts";
import { konsul } from "../../cli/command.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../agent.ts";

afterEach(stopAgents);

test("with ACLs, a maintenance is back before the machine's services after it has left, and can be ended", async () => {
  const { peers, followers, token } = await startCluster({ "acl.enabled": true });
  const [server] = followers;
  const get = async (path: string, agent = server) =>
    (await agent.call(`GET ${path}`, undefined, { "x-consul-token": token, "x-konsul-token": token })).body;
  const settings = { "raft.node_name": "m1", data_dir: temporaryFolder(), "machine.leave": "yes" };
  const first = await startMachine(peers, settings);
  await first.call("PUT /v1/agent/service/register", { Name: "web" }, { "x-consul-token": token });
  const maintain = async (flag: string) =>
    expect((await konsul(["machine", "maintenance", "m1", flag, "--yes", `--token=${token}`], server)).code).toBe(0);
  await maintain("--enable");
  await until("the agent has adopted it", async () => "_node_maintenance" in (await get("/v1/agent/checks", first)));
  await first.stop();
  expect(await get("/v1/health/service/web?consistent")).toEqual([]);

  const second = await startMachine(peers, settings);
  const { Service, Checks } = await until("the service is back", async () => (await get("/v1/health/service/web"))[0]);
  expect(Checks.find(({ CheckID }) => CheckID === "_node_maintenance").CreateIndex).toBeLessThan(Service.CreateIndex);
  expect((await second.call("PUT /v1/agent/maintenance?enable=true")).status).toBe(403);
  await maintain("--disable");
  await until("the service passes", async () => (await get("/v1/health/service/web?passing")).length);
  await until("the agent has ended it", async () => get("/v1/agent/checks", second), { equals: {} });
});

async function declared(text: string) {
  const directory = temporaryFolder();
  writeFileSync(join(directory, "web.yaml"), text);
  symlinkSync("editor@host.1", join(directory, ".#web.yaml"));
  writeFileSync(join(directory, "._web.yaml"), "\0");
  const defaults = { ttlMs: 0, deregisterAfterMs: undefined, refuseCheck: () => undefined };
  const { rows, problems, tokens } = await parseServiceFiles(readServiceFiles([directory]), { node: "m1", defaults });
  return { ...rows, problems, tokens };
}

test("a declared service with a TTL is deregistered only if its file says so", async () => {
  const after = async (more: string) => JSON.stringify(await declared(`{ name: web, port: 80, ttl: 2s${more} }`));
  expect(await after("")).toBe(await after(", deregister_after: 0s"));
  expect(await after(", deregister_after: 20s")).toContain("20000");
});

test("fields of text are read as they are written, and hidden files not at all", async () => {
  const { instances, problems, tokens } = await declared(
    "{ name: 007, port: 80, token: 0123, tags: [1.10], meta: { version: 2, on: true }, checks: [{ name: 1, ttl: 1m }] }",
  );
  expect([problems, [...tokens.values()]]).toEqual([[], ["0123"]]);
  expect(instances).toMatchObject([
    {
      service: "007",
      tags: ["1.10"],
      meta: [
        ["on", "true"],
        ["version", "2"],
      ],
    },
  ]);
});

test("beside services, a service's own field is rejected, and an anchor is not", async () => {
  const list = "services: [{ name: web, port: 80, tags: *tags }]";
  expect(await declared(`common: &tags [a]\n${list}`)).toMatchObject({ problems: [], instances: [{ tags: ["a"] }] });
  for (const field of ["tags", "token"])
    expect((await declared(`${field}: &tags [a]\n${list}`)).problems).toEqual([
      expect.stringContaining(`${field} has no effect`),
    ]);
});

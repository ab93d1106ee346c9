// A stored autopilot setting overrides only that setting of the files.
import { afterEach, expect, test } from "bun:test";
import { until, untilLogged } from "../until.ts";
import { startAgent, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

const CHANGES = {
  native: async (agent) => agent.call("PUT /cluster/autopilot", { min_quorum: 3 }),
  "Consul's": async (agent) => {
    const { body } = await agent.call("GET /v1/operator/autopilot/configuration");
    return agent.call(`PUT /v1/operator/autopilot/configuration?cas=${body.ModifyIndex}`, { ...body, MinQuorum: 3 });
  },
};

test.each(Object.keys(CHANGES))("a change in the %s API leaves the other settings to the file", async (api) => {
  const settings = { data_dir: temporaryFolder() };
  const first = await startAgent(settings);
  expect((await first.call("PUT /cluster/autopilot", { dead_server_after: "1h" })).status).toBe(200);
  expect((await CHANGES[api](first)).status).toBe(200);
  await first.stop();
  const second = await startAgent({ ...settings, "autopilot.cleanup_dead_servers": false, "autopilot.min_quorum": 5 });
  const now = await until("the log is applied", async () => (await second.call("GET /cluster/autopilot")).body, {
    is: (body) => body.min_quorum === 3,
  });
  expect(now).toMatchObject({ cleanup_dead_servers: false, dead_server_after: "1h" });
  await untilLogged(second, "autopilot.min_quorum");
  expect(second.log()).not.toContain("autopilot.cleanup_dead_servers");
});

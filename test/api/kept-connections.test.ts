// test/e2e/client/behind-balancer.test.ts has the server that closes its connections.
import { afterAll, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startCluster, stopAgents } from "./agent.ts";

afterAll(stopAgents);

test("a server keeps its connections while an election may still end", async () => {
  const { leader, followers } = await startCluster();
  await followers[1].stop();
  await leader.stop();
  const { headers } = await until("a write finds no leader", async () => followers[0].call("PUT /kv/a", "1"), {
    is: ({ body }) => body.error === "no_leader",
  });
  expect(headers.get("connection")).not.toBe("close");
});

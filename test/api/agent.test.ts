import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, startCluster, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

test("an agent in this process serves, and starts again with its data", async () => {
  const settings = { data_dir: temporaryFolder() };
  const first = await startAgent(settings);
  expect((await first.call("PUT /kv/a", "1")).status).toBe(200);
  await first.stop();
  const again = await startAgent(settings);
  expect((await again.call("GET /kv/a")).body).toMatchObject({ key: "a", value: "1" });
});

test("three agents in this process replicate, and elect another leader", async () => {
  const { leader, followers } = await startCluster();
  const { body } = await leader.call("PUT /kv/a", "1");
  for (const node of followers) {
    expect((await node.call(`GET /kv/a?min_index=${body.modify_index}`)).body).toMatchObject({ value: "1" });
  }
  await leader.stop();
  const [next] = followers;
  await until("a write succeeds", async () => (await next.call("PUT /kv/a", "2")).status, { equals: 200 });
  const read = await until("a read succeeds", () => next.call("GET /kv/a?consistent&raw"), {
    is: ({ status }) => status === 200,
  });
  expect(read.text).toBe("2");
});

test("snapshots that are asked for at the same time are taken one after the other", async () => {
  const agent = await startAgent();
  for (let at = 0; at < 20; at += 1) await agent.call(`PUT /kv/${at}`, "x".repeat(100_000));
  const taken = await Promise.all([1, 2, 3].map(async () => (await agent.call("POST /cluster/snapshot")).status));
  expect(taken).toEqual([200, 200, 200]);
});

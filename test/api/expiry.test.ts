import { afterAll, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, startCluster, stopAgents } from "./agent.ts";

afterAll(stopAgents);

test("a key with a TTL says when it expires, and is deleted by then, on every server", async () => {
  const { nodes, followers } = await startCluster();
  const [{ call }] = followers;
  await until("the cluster is upgraded", async () => (await call("GET /cluster/upgrade")).body.cluster_version >= 3);
  const put = await call("PUT /kv/short?ttl=1s", "1");
  expect(put.status).toBe(200);
  expect((await call("PUT /kv/long?ttl=1h", "1")).status).toBe(200);
  let expires;
  await until("the key is replicated", async () => {
    ({ expires } = (await call("GET /kv/long")).body);
    return typeof expires === "string";
  });
  expect(Date.parse(expires) - Date.now()).toBeGreaterThan(3_000_000);
  for (const node of nodes)
    await until("the key has expired", async () => (await node.call("GET /kv/short")).status === 404);
  expect((await call("GET /kv/long")).status).toBe(200);
  expect((await call("PUT /kv/long", "2")).status).toBe(200);
  await until("the new value is visible", async () => (await call("GET /kv/long")).body.value === "2");
  expect((await call("GET /kv/long")).body).not.toHaveProperty("expires");
});

test("a TTL is refused where it would have no effect or no end", async () => {
  const { call } = await startAgent();
  for (const query of ["ttl=1ms", "ttl=soon", "ttl=20000h", "ttl=60s&acquire=s"])
    expect([query, (await call(`PUT /kv/a?${query}`, "1")).status]).toEqual([query, 400]);
});

import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, startCluster, stopAgents } from "./agent.ts";

afterEach(stopAgents);

async function send(url, request, key, body = "") {
  const [method = "", path = ""] = request.split(" ");
  const answer = await fetch(`${url}${path}`, { method, headers: { "Idempotency-Key": key }, body });
  const fields = await answer.json();
  return { status: answer.status, body: fields };
}

test("a write that is repeated under its key has its effect once, on every node and over a dead leader", async () => {
  const { leader, followers } = await startCluster({ follower_writes: "forward" });
  const first = await send(leader.url, "PUT /kv/counter?cas=0", "job-1", "1");
  expect(first.status).toBe(200);
  for (const { url } of followers) expect(await send(url, "PUT /kv/counter?cas=0", "job-1", "1")).toEqual(first);
  expect((await send(leader.url, "PUT /kv/counter?cas=0", "job-2", "1")).body.error).toBe("cas_conflict");
  expect((await send(leader.url, "PUT /kv/counter", "job-1", "other")).body.error).toBe("conflict");
  await leader.stop();
  const [near] = followers;
  const again = await until("a leader responds", () => send(near.url, "PUT /kv/counter?cas=0", "job-1", "1"), {
    is: ({ status }) => status !== 503,
  });
  expect(again).toEqual(first);
  // A refusal is a first answer, too.
  expect((await send(near.url, "PUT /kv/counter?cas=0", "job-2", "1")).body.error).toBe("cas_conflict");
}, 300_000);

test("transactions, deletes and services take keys; requests with secrets in the answer do not", async () => {
  const { url } = await startAgent();
  await send(url, "PUT /kv/a", "k1", "1");
  const removed = await send(url, "DELETE /kv/a", "k2");
  expect(removed.status).toBe(200);
  expect(await send(url, "DELETE /kv/a", "k2")).toEqual(removed);
  const service = JSON.stringify({ name: "web", address: "h", port: 1, cas: 0 });
  const registered = await send(url, "PUT /register", "k3", service);
  expect(registered.status).toBe(200);
  expect(await send(url, "PUT /register", "k3", service)).toEqual(registered);
  for (const key of ["with space", "x".repeat(129)]) {
    expect((await send(url, "PUT /kv/a", key, "1")).body.field).toBe("Idempotency-Key");
  }
  expect((await send(url, "POST /acl/tokens", "k4", '{"policies":[]}')).body.field).toBe("Idempotency-Key");
});

// Settings and both HTTP APIs read durations with one grammar.
import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "./agent.ts";

afterAll(stopAgents);
const agent = await startAgent({ "history.keep": "7d", "limits.request_timeout": "1 minute" });

test.each(["1d", "24h", "1 day", "0.5D 12H"])("%s is a day in every API", async (day) => {
  await agent.call(`PUT /kv/a?ttl=${encodeURIComponent(day)}`, "1");
  expect((await agent.call("GET /kv/a")).body.ttl).toBe("24h");

  const native = (await agent.call("POST /sessions", { ttl: day })).body;
  expect((await agent.call(`GET /sessions/${native.id}`)).body.ttl).toBe("24h");

  // Go clients parse the TTL that they get back.
  const { ID } = (await agent.call("PUT /v1/session/create", { TTL: day })).body;
  expect((await agent.call(`GET /v1/session/info/${ID}`)).body[0].TTL).toBe(day === "24h" ? day : "24h0m0s");
  expect((await agent.call("PUT /v1/agent/check/register", { Name: "c", TTL: day })).status).toBe(200);
  expect((await agent.call(`GET /v1/kv/a?index=1&wait=${encodeURIComponent(day)}`)).status).toBe(200);
});

test("a rejected duration says why", async () => {
  expect((await agent.call("PUT /kv/a?ttl=1y", "1")).text).toContain("use days, such as 30d");
});

import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

test("a client that asks too often gets 429 with when to come back; probes are always answered", async () => {
  const { url } = await startAgent({ "http.rate_limit": 1 });
  const statuses = new Map<number, number>();
  let refused: Response | undefined;
  let refusedAlike = 0;
  for (let i = 0; i < 60; i += 1) {
    const answer = await fetch(`${url}/kv/?keys`);
    statuses.set(answer.status, (statuses.get(answer.status) ?? 0) + 1);
    if (answer.status === 429) refused = answer;
    if ((await fetch(`${url}/kv/health/live?x=/health/live`)).status === 429) refusedAlike += 1;
    expect((await fetch(`${url}/health/live`)).status).toBe(200);
  }
  expect([...statuses.keys()].toSorted((a, b) => a - b)).toEqual([200, 429]);
  // A request that only looks like a probe is limited like all others. One in a second may still pass.
  expect(refusedAlike).toBeGreaterThan(0);
  expect(Number(refused?.headers.get("retry-after"))).toBeGreaterThan(0);
  const body = await refused?.json();
  expect([body.error, body.request_id]).toEqual(["rate_limited", refused?.headers.get("x-request-id") ?? ""]);
});

test("a limit stops no heartbeat, no result of a check and no renewal", async () => {
  const { call } = await startAgent({ "http.rate_limit": 1 });
  await until(
    "a write succeeds",
    async () => (await call("PUT /register", { name: "web", address: "h", port: 1, ttl: "1h" })).status,
    { equals: 200 },
  );
  const requests = [
    "PUT /heartbeat/web",
    "PUT /health/check/service:web",
    "PUT /sessions/none/renew",
    "PUT /v1/agent/check/pass/none",
    "PUT /v1/session/renew/none",
  ];
  for (let round = 0; round < 5; round += 1) {
    for (const request of requests) expect([request, (await call(request)).status]).not.toEqual([request, 429]);
  }
  expect((await call("PUT /heartbeat/web")).status).toBe(200);
});

test("pages of named origins may use the API, others may not", async () => {
  const { url } = await startAgent({ "http.cors_origins": ["https://a.example", "https://B.example/"] });
  const from = async (origin, more = {}) =>
    fetch(`${url}/kv/k`, { ...more, headers: { Origin: origin, "Access-Control-Request-Method": "PUT" } });
  const asked = await from("https://a.example", { method: "OPTIONS" });
  expect([asked.status, asked.headers.get("access-control-allow-origin")]).toEqual([204, "https://a.example"]);
  expect(asked.headers.get("access-control-allow-headers")).toContain("X-Konsul-Token");
  const put = await from("https://b.example", { method: "PUT", body: "1" });
  expect([put.status, put.headers.get("access-control-allow-origin"), put.headers.get("vary")]).toEqual([
    200,
    "https://b.example",
    "Origin",
  ]);
  const missing = await fetch(`${url}/kv/none`, { headers: { Origin: "https://a.example" } });
  expect([missing.status, missing.headers.get("access-control-allow-origin")]).toEqual([404, "https://a.example"]);
  const other = await from("https://evil.example", { method: "OPTIONS" });
  expect([other.status, other.headers.get("access-control-allow-origin")]).toEqual([405, null]);
  const off = await startAgent();
  const answer = await fetch(`${off.url}/kv/none`, { headers: { Origin: "https://a.example" } });
  expect(answer.headers.get("access-control-allow-origin")).toBeNull();
});

test("a page that may not use the API has no effect with requests that browsers send without asking", async () => {
  const { url } = await startAgent({ "http.cors_origins": ["https://a.example", "localhost:80"] });
  const from = async (origin) => {
    const headers = { Origin: origin, "Content-Type": "text/plain" };
    return (await fetch(`${url}/sessions`, { method: "POST", headers, body: '{"ttl": "1h"}' })).status;
  };
  expect(await Promise.all(["https://evil.example", "null"].map(from))).toEqual([403, 403]);
  expect(await (await fetch(`${url}/sessions`)).json()).toEqual({ sessions: [] });
  expect(await Promise.all(["https://a.example", url].map(from))).toEqual([200, 200]);
});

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

test("of all headers, only the web UI's exempts from the check of the origin, and no preflight allows it", async () => {
  const { url } = await startAgent({ "http.cors_origins": ["https://a.example"] });
  const statusWith = async (name, value = "true") => {
    const headers = { Origin: "https://proxy.example", [name]: value };
    return (await fetch(`${url}/sessions`, { method: "POST", headers, body: '{"ttl": "1h"}' })).status;
  };
  const asking = { Origin: "https://a.example", "Access-Control-Request-Method": "POST" };
  const preflight = await fetch(`${url}/sessions`, { method: "OPTIONS", headers: asking });
  const allowed = preflight.headers.get("access-control-allow-headers").split(", ");
  for (const name of allowed) expect([name, await statusWith(name)]).toEqual([name, 403]);
  expect(await statusWith("Content-Type", "application/json")).toBe(403);
  expect(await statusWith("X-Konsul-UI")).toBe(200);
});

test("Consul's API names the cause of a guard's rejection, and the web UI's header passes no unknown host", async () => {
  const { url } = await startAgent();
  const headers = { Host: "consul.example", "X-Konsul-UI": "true" };
  const host = await fetch(`${url}/v1/kv/a`, { headers });
  expect(host.status).toBe(403);
  expect(await host.text()).toStartWith("Permission denied: This agent does not accept the host name consul.example");
  const origin = await fetch(`${url}/v1/query`, { method: "POST", headers: { Origin: "https://a.example" } });
  expect(await origin.text()).toStartWith("Permission denied: Pages of this origin may not use the API");
});

test("a proxy's Basic password is no token, and hides none", async () => {
  const { call } = await startAgent({ "acl.enabled": true });
  const { secret } = (await call("POST /acl/bootstrap")).body;
  const basic = { Authorization: `Basic ${btoa(`ada:${secret}`)}` };
  for (const request of ["PUT /kv/a", "PUT /v1/kv/a"])
    expect((await call(request, "1", { ...basic, "X-Konsul-Token": secret })).status).toBe(200);
  const anonymous = await call("PUT /kv/a", "1");
  expect(await call("PUT /kv/a", "1", basic)).toMatchObject({ status: 401, body: { message: anonymous.body.message } });
  expect((await call("PUT /v1/kv/a", "1", basic)).text).toStartWith("Permission denied: anonymous token lacks");
  const fromUi = await call("PUT /kv/a", "1", { ...basic, "X-Konsul-UI": "true" });
  expect(fromUi).toMatchObject({ status: 403, body: { error: "unauthenticated" } });
});

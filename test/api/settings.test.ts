import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { call, startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

test("the agent listens on every address of host, and on Consul's port", async () => {
  const [port, consul] = freePorts(2);
  const agent = await startAgent({ port, host: ["127.0.0.1", "127.0.0.2"], "consul.port": consul });
  await agent.call("PUT /kv/a", "1");
  for (const address of [`127.0.0.1:${port}`, `127.0.0.2:${port}`, `127.0.0.1:${consul}`, `127.0.0.2:${consul}`])
    expect([address, (await call(`http://${address}`, "GET /kv/a?raw")).text]).toEqual([address, "1"]);
});

test("the first token has the secret from the settings, and no request can make another one", async () => {
  const agent = await startAgent({ "acl.enabled": true, "acl.initial_management_token": "my own secret?" });
  const authorization = { "x-konsul-token": "my own secret?" };
  await until(
    "the token is accepted",
    async () => (await agent.call("GET /acl/tokens", undefined, authorization)).status,
    { equals: 200 },
  );
  expect((await agent.call("POST /acl/bootstrap")).status).toBe(409);
  expect((await agent.call("GET /acl/tokens", undefined, { "x-konsul-token": "another" })).status).toBe(401);
});

test("a client address has as many waiting reads as the settings allow, in both APIs, and gets the place back", async () => {
  const agent = await startAgent({ "limits.max_watchers_per_address": 1 });
  const { body } = await agent.call("PUT /kv/a", "1");
  const index = body.modify_index;
  const first = agent.call(`GET /kv/a?index=${index}&wait=1m`);
  await until("the watch is open", async () => (await agent.call("GET /metrics")).text.includes("konsul_watchers 1"));
  for (const path of ["/kv/a", "/v1/kv/a"])
    expect([path, (await agent.call(`GET ${path}?index=${index}&wait=1m`)).status]).toEqual([path, 429]);
  expect((await agent.call("GET /kv/a")).status).toBe(200);
  await agent.call("PUT /kv/a", "2");
  expect((await first).body).toMatchObject({ value: "2" });
  expect((await agent.call(`GET /kv/a?index=${index}&wait=1m`)).status).toBe(200);

  const watcher = new AbortController();
  const stream = (await fetch(`${agent.url}/watch`, { signal: watcher.signal })).body?.getReader();
  expect(new TextDecoder().decode((await stream?.read())?.value)).toStartWith(": watching");
  expect((await agent.call("GET /watch")).status).toBe(429);
  await agent.call("PUT /kv/a", "3");
  expect(new TextDecoder().decode((await stream?.read())?.value)).toStartWith("event: put");
  watcher.abort();
  // The place is free again as soon as the agent notices.
  await until("the limit admits a read", async () => (await agent.call(`GET /kv/a?index=${index}`)).status, {
    is: (status) => status !== 429,
  });
});

import { afterAll, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { call, startAgent, stopAgents, temporaryFolder } from "../agent.ts";

afterAll(stopAgents);

test.each([
  ["has a value that an erasure has spared, although it was replaced later", {}, "current"],
  ["takes that value for erased without a history", { "history.keep": "0s" }, undefined],
])("a kept page %s", async (_claim, settings, value) => {
  const agent = await startAgent(settings);
  for (const name of ["a", "b", "c"]) await agent.call(`PUT /kv/f/${name}`, "current");
  const { at } = (await agent.call("GET /kv/?prefix=f/&limit=1&at=0")).body;
  await agent.call("PUT /kv/f/b", "before the erasure");
  expect((await agent.call("DELETE /kv/f/?history&recurse")).status).toBe(200);
  await agent.call("PUT /kv/f/c", "after the erasure");
  const { entries } = (await agent.call(`GET /kv/?prefix=f/&after=f/a&at=${at}`)).body;
  expect(entries.map((entry) => entry.value)).toEqual([undefined, value]);
});

test("a later page has its TTLs, leases and kinds of locks also after a restart, from the history", async () => {
  const agent = await startAgent({ data_dir: temporaryFolder(), "etcd.port": freePorts(1)[0] });
  const session = async (behavior) => (await agent.call("PUT /v1/session/create", { Behavior: behavior })).body.ID;
  await agent.call("PUT /kv/f/a", "first");
  await call(agent.etcd, "POST /v3/lease/grant", { ID: 7, TTL: 3600 });
  await call(agent.etcd, "POST /v3/kv/put", { key: btoa("f/b-lease"), lease: 7 });
  for (const name of ["c-ttl", "d-ended"]) await agent.call(`PUT /kv/f/${name}?ttl=1h`, "v");
  await agent.call(`PUT /v1/kv/f/e-ephemeral?acquire=${await session("delete")}`, "v");
  await agent.call(`PUT /v1/kv/f/f-locked?acquire=${await session("release")}`, "v");
  const { at, next } = (await agent.call("GET /kv/?prefix=f/&limit=1&at=0")).body;
  await agent.call("DELETE /kv/f/d-ended");
  // A new leader gives each lease its whole TTL again.
  const pageAt = async (server) =>
    (await server.call(`GET /kv/?prefix=f/&after=${next}&at=${at}`)).body.entries.map((entry) =>
      typeof entry.expires === "string" ? { ...entry, expires: "later" } : entry,
    );
  const kept = await pageAt(agent);
  expect(kept).toMatchObject([
    { leased: true },
    { ttl: "1h" },
    { expires: null },
    { ephemeral: true },
    { ephemeral: false },
  ]);
  await agent.stop();
  expect(await pageAt(await agent.again())).toEqual(kept);
});

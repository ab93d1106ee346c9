// Outages that are over, as the history tells them.
import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../agent.ts";

afterEach(stopAgents);

async function start(settings = {}, headers = {}) {
  const agent = await startAgent(settings);
  const call = async (request, body) => agent.call(request, body, headers);
  const register = async (name, id) => call("PUT /register", { name, id, address: "10.0.0.1", port: 80 });
  const report = async (name, id, status, output = "") =>
    call(`PUT /health/check/service:${name}:${id}`, { status, output });
  const index = async () => (await call("PUT /kv/mark", crypto.randomUUID())).body.modify_index;
  const outages = async (query, own = headers) =>
    (await agent.call(`GET /changes?outages&${query}`, undefined, own)).body.outages;
  return { agent, call, register, report, index, outages };
}

const told = ({ service, state, cause, output, to }) => [service, state, cause.kind, cause.name, output, to !== null];

test("an outage is told with its cause, its beginning and its end", async () => {
  const { call, register, report, index, outages } = await start();
  for (const id of ["1", "2"]) await register("web", id);
  await register("mail", "mail");
  await report("mail", "mail", "critical", "disk full\nline 2");
  const since = await index();
  await report("web", "1", "critical", "refused");
  const during = await index();
  expect((await outages(`since=${during}`)).map(told)).toEqual([
    ["web", "hurt", "text", "refused", "refused", false],
    ["mail", "down", "text", "disk full", "disk full", false],
  ]);
  await report("web", "2", "critical", "refused");
  await report("web", "1", "passing");
  await report("web", "2", "passing");
  await report("mail", "mail", "passing");
  const after = await index();
  const [web, mail, ...others] = await outages(`since=${since}`);
  expect([web, mail].map(told)).toEqual([
    ["web", "down", "text", "refused", "refused", true],
    ["mail", "down", "text", "disk full", "disk full", true],
  ]);
  expect(others).toEqual([]);
  expect([web.from <= web.to, mail.from <= web.from, mail.to >= web.to]).toEqual([true, true, true]);
  expect(await outages(`since=${after}`)).toEqual([]);
  expect(await outages(`since=${since}&until=${since}`)).toEqual([mail]);
  expect(await outages(`since=${since}&filter=WE`)).toEqual([web]);
  // What is gone had its outages, too.
  await report("web", "1", "critical", "again");
  await call("DELETE /deregister/web?all");
  expect((await outages(`since=${after}`)).map(told)).toEqual([["web", "hurt", "text", "again", "again", true]]);
  for (const query of ["", "since=1&kind=all", "since=1&by=x"])
    expect((await call(`GET /changes?outages&${query}`)).status).toBe(400);
});

test("services that failed with one machine have the machine as their cause", async () => {
  const { call, index, outages } = await start();
  const health = (Status) => ({ Node: "m1", CheckID: "serfHealth", Name: "Serf", Status });
  for (const Service of ["a", "b", "c"])
    await call("PUT /v1/catalog/register", {
      Node: "m1",
      Address: "10.1.1.1",
      Service: { Service },
      Check: health("passing"),
    });
  const since = await index();
  for (const status of ["critical", "passing"])
    await call("PUT /v1/catalog/register", { Node: "m1", Address: "10.1.1.1", Check: health(status) });
  const found = await outages(`since=${since}`);
  expect(found.map(({ service, state, cause }) => [service, state, cause]).toSorted()).toEqual(
    ["a", "b", "c"].map((name) => [name, "down", { kind: "machine", name: "m1" }]),
  );
});

test("who may read a service reads its past, and no other", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  for (const name of ["mail", "web"]) {
    await agent.call("PUT /register", { name, address: "10.0.0.1", port: 80 }, root);
    for (const status of ["critical", "passing"])
      await agent.call(`PUT /health/check/service:${name}:${name}`, { status }, root);
  }
  const rules = [{ resource: "service", prefix: "web", capabilities: ["read"] }];
  await agent.call("PUT /acl/policies/web", { rules }, root);
  const own = { "x-konsul-token": (await agent.call("POST /acl/tokens", { policies: ["web"] }, root)).body.secret };
  const names = async (headers) =>
    (await agent.call("GET /changes?outages&since=0", undefined, headers)).body.outages.map(({ service }) => service);
  expect([await names(root), await names(own)]).toEqual([["web", "mail"], ["web"]]);
  expect((await agent.call("GET /changes?outages&since=0")).status).toBe(401);
});

import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { call, startAgent, stopAgents } from "../agent.ts";

afterEach(stopAgents);

const etcd = async (agent, path, body) => (await call(agent.etcd, `POST /v3/${path}`, body)).body;
const save = async ({ url }) => (await fetch(`${url}/snapshot`)).bytes();
const sessionAt = async (agent, fields) => (await agent.call("POST /sessions", fields)).body.id;

async function start() {
  return startAgent({ "etcd.port": freePorts(1)[0] });
}

test.each(["in place", "into a new cluster"])("a restore %s gives no lock a second holder", async (where) => {
  const first = await start();
  const earlier = await save(first);
  const holder = await sessionAt(first, { ttl: "1h", lock_delay: "0s", behavior: "delete" });
  for (const key of ["job", `slots/${holder}`]) await first.call(`PUT /kv/${key}?acquire=${holder}`, "");
  await first.call("PUT /v1/kv/slots/.lock", JSON.stringify({ Limit: 1, Holders: { [holder]: true } }));
  await first.call(`PUT /kv/brief?acquire=${await sessionAt(first, { ttl: "3s", lock_delay: "0s" })}`, "");
  // The holder's key sorts after that of the next candidate.
  await etcd(first, "lease/grant", { ID: 9, TTL: 3600 });
  const { leader } = await etcd(first, "election/campaign", { name: btoa("chief"), lease: 9, value: btoa("old") });

  const [agent, backup] = where === "in place" ? [first, earlier] : [await start(), await save(first)];
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);

  expect((await agent.call(`PUT /sessions/${holder}/renew`)).status).toBe(404);
  const next = await sessionAt(agent, { ttl: "1h" });
  expect((await agent.call(`PUT /kv/job?acquire=${next}`, "")).body.error).toBe("lock_held");
  expect((await agent.call(`PUT /v1/kv/job?acquire=${next}`, "")).text).toBe("false");
  await until("the brief lock is free", async () => (await agent.call(`PUT /kv/brief?acquire=${next}`, "")).status, {
    equals: 200,
  });

  const [standIn] = Object.keys(JSON.parse((await agent.call("GET /v1/kv/slots/.lock?raw")).text).Holders);
  expect(standIn).not.toBe(holder);
  expect((await agent.call(`GET /v1/kv/slots/${standIn}`)).body).toMatchObject([{ Session: standIn }]);
  expect((await agent.call(`DELETE /sessions/${standIn}`)).status).toBe(200);
  expect((await agent.call("GET /v1/kv/slots/?keys")).body).toEqual(["slots/.lock"]);

  await etcd(agent, "lease/grant", { ID: 1, TTL: 3600 });
  const campaign = etcd(agent, "election/campaign", { name: btoa("chief"), lease: 1, value: btoa("new") });
  await until("the next candidate waits", async () => (await agent.call("GET /kv/chief/1")).status, { equals: 200 });
  await etcd(agent, "election/proclaim", { leader, value: btoa("still") });
  expect((await etcd(agent, "election/leader", { name: btoa("chief") })).kv.value).toBe(btoa("still"));
  await etcd(agent, "lease/revoke", { ID: 9 });
  expect((await campaign).leader.lease).toBe("1");
});

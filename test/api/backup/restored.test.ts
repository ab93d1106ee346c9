import { randomBytes } from "node:crypto";
import { afterAll, expect, onTestFinished, spyOn, test } from "bun:test";
import * as stamps from "../../../src/fsm/restore/restore-stamp.ts";
import { ignoreStalls, startAgent, startCluster, stopAgents } from "../agent.ts";
import { delayFollowers } from "../late-followers.ts";

afterAll(stopAgents);

test("two clusters that are made from one backup do not give the same indexes, as clients may know those of the first", async () => {
  const lost = await startAgent();
  await lost.call("PUT /kv/a", "1");
  const backup = await (await fetch(`${lost.url}/snapshot`)).bytes();
  const indexes = [];
  for (const agent of [await startAgent(), await startAgent()]) {
    expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
    indexes.push((await agent.call("GET /kv/a")).body.modify_index);
  }
  expect(indexes[0]).not.toBe(indexes[1]);
  expect(Math.min(...indexes)).toBeGreaterThan(2 ** 30);
});

test("clients that lost their sessions by a restore get new ones at once, as the server's node is there", async () => {
  const agent = await startAgent();
  const backup = await (await fetch(`${agent.url}/snapshot`)).bytes();
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
  const created = await agent.call("PUT /v1/session/create");
  expect([created.status, created.text]).toEqual([200, expect.stringContaining("ID")]);
});

test("after a restore every server takes writes, and a read that waits for sessions hears of them", async () => {
  const { leader, followers } = await startCluster({ follower_writes: "forward" });
  await leader.call("PUT /kv/a", "1");
  const backup = await (await fetch(`${leader.url}/snapshot`)).bytes();
  expect((await leader.call("PUT /snapshot", backup)).status).toBe(200);
  for (const follower of followers) {
    expect((await follower.call("PUT /kv/a", "2")).status).toBe(200);
    expect((await follower.call("PUT /v1/kv/a", "2")).text).toBe("true");
  }
  const { headers } = await leader.call("GET /v1/session/list");
  const waiting = leader.call(`GET /v1/session/list?index=${headers.get("x-consul-index")}&wait=60s`);
  await leader.call("PUT /v1/session/create", { Name: "new" });
  expect((await waiting).body).toMatchObject([{ Name: "new" }]);
});

test("a follower restores a large backup for clients that follow no redirect: browsers, and those of Consul", async () => {
  const { leader, followers } = await startCluster();
  for (let at = 0; at < 10; at += 1) await leader.call(`PUT /kv/${at}`, randomBytes(500_000));
  const body = await (await fetch(`${leader.url}/snapshot`)).bytes();
  expect(body.length).toBeGreaterThan(4 * 1024 * 1024);
  const [{ url }] = followers;
  const answer = await fetch(`${url}/snapshot`, { method: "PUT", body, headers: { origin: url }, redirect: "manual" });
  expect([answer.status, await answer.json()]).toEqual([200, expect.objectContaining({ keys: 10 })]);
  const archive = await (await fetch(`${url}/v1/snapshot`)).bytes();
  const restored = await fetch(`${url}/v1/snapshot`, { method: "PUT", body: archive, redirect: "manual" });
  expect([restored.status, await restored.text()]).toEqual([200, ""]);
});

test("a restore whose index another has overtaken responds with 409, and changes nothing", async () => {
  const agent = await startAgent();
  await agent.call("PUT /kv/a", "1");
  const backup = await (await fetch(`${agent.url}/snapshot`)).bytes();
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
  const seen = (await agent.call("PUT /kv/a", "2")).body.modify_index;
  // A server that has not applied the first restore chooses its index from the state before it.
  const stale = spyOn(stamps, "restoreStamp").mockReturnValueOnce(seen);
  const { status, body } = await agent.call("PUT /snapshot", backup);
  stale.mockRestore();
  expect([status, body.error]).toEqual([409, "conflict"]);
  expect((await agent.call("GET /kv/a")).body).toMatchObject({ value: "2", modify_index: seen });
  expect((await agent.call("PUT /snapshot", backup)).status).toBe(200);
});

test("restores that follow each other succeed at followers that apply late, and each raises the index", async () => {
  ignoreStalls();
  onTestFinished(delayFollowers());
  const { leader, followers } = await startCluster();
  await leader.call("PUT /kv/a", "1");
  const archive = await (await fetch(`${leader.url}/v1/snapshot`)).bytes();
  let seen = 0;
  for (const server of [leader, followers[0], leader, followers[1]]) {
    const { status, text } = await server.call("PUT /v1/snapshot", archive);
    expect([status, text]).toEqual([200, ""]);
    const index = (await leader.call("GET /kv/a")).body.modify_index;
    expect(index).toBeGreaterThan(seen);
    seen = index;
  }
});

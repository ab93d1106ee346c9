// etcd's clients compare a key's `version`, so a restore that reset it would let a stale write pass.
import { afterEach, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { call, startAgent, startCluster, stopAgents } from "../agent.ts";

afterEach(stopAgents);

async function etcd(agent, method: string, body) {
  return (await call(agent.etcd, `POST /v3/${method}`, body)).body;
}

const put = async (agent, key: string, lease?) => etcd(agent, "kv/put", { key: btoa(key), value: btoa("v"), lease });

async function versions(agent) {
  const { kvs } = await etcd(agent, "kv/range", { key: btoa("a"), range_end: btoa("z") });
  return Object.fromEntries(kvs.map(({ key, version }) => [atob(key), Number(version)]));
}

test("a restore keeps versions in its own cluster and in a new one, and they count on", async () => {
  const [follower] = (await startCluster({ "etcd.port": 1 })).followers;
  const { ID: lease } = await etcd(follower, "lease/grant", { TTL: 3600 });
  for (let count = 0; count < 5; count += 1)
    await Promise.all([put(follower, "plain"), put(follower, "leased", lease)]);
  const backup = await (await fetch(`${follower.url}/snapshot`)).bytes();
  await Promise.all([put(follower, "plain"), put(follower, "leased", lease)]);

  // Present keys on a lease stay as they are.
  const other = await startAgent({ "etcd.port": freePorts(1)[0] });
  for (const [agent, leased] of [
    [follower, 6],
    [other, 5],
  ]) {
    expect((await agent.call("PUT /snapshot", backup, { "x-konsul-forward": "true" })).status).toBe(200);
    expect(await versions(agent)).toEqual({ plain: 5, leased });
    const compare = [{ key: btoa("plain"), target: "VERSION", result: "EQUAL", version: 1 }];
    expect((await etcd(agent, "kv/txn", { compare })).succeeded).not.toBe(true);
    await put(agent, "plain");
    expect((await versions(agent)).plain).toBe(6);
  }
});

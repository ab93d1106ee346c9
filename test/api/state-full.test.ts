import { afterEach, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

test("a full state refuses additions, takes deletes, and accepts writes again afterwards", async () => {
  const { url } = await startAgent({ "limits.max_state_bytes": "1MiB" });
  const put = async (key) => fetch(`${url}/kv/${key}`, { method: "PUT", body: "v".repeat(100_000) });
  let stored = 0;
  let refused: Response | undefined;
  while (refused === undefined && stored < 100) {
    const answer = await put(`k${stored}`);
    if (answer.status === 200) stored += 1;
    else refused = answer;
  }
  const body = await refused?.json();
  expect([refused?.status, body.error]).toEqual([503, "state_full"]);
  expect(body.message).toContain("limits.max_state_bytes");
  expect(stored).toBeGreaterThan(8);
  expect((await fetch(`${url}/kv/k0?raw`)).status).toBe(200);
  expect((await fetch(`${url}/kv/k0`, { method: "DELETE" })).status).toBe(200);
  expect((await fetch(`${url}/kv/k1`, { method: "DELETE" })).status).toBe(200);
  expect((await put("again")).status).toBe(200);
});

test("a full state accepts the release of a lock, unless its value adds to the state", async () => {
  const agent = await startAgent({ "limits.max_state_bytes": "1MiB" });
  const { id } = (await agent.call("POST /sessions", { ttl: "1h" })).body;
  const [held, larger] = ["v".repeat(5000), "v".repeat(5001)];
  const releases = {
    native: async (value) => agent.call(`PUT /kv/native?release=${id}`, value),
    consul: async (value) => agent.call(`PUT /v1/kv/consul?release=${id}`, value),
    txn: async (value) =>
      agent.call("PUT /v1/txn", [{ KV: { Verb: "unlock", Key: "txn", Session: id, Value: btoa(value) } }]),
  };
  for (const key of Object.keys(releases)) await agent.call(`PUT /kv/${key}?acquire=${id}`, held);
  for (let at = 0; at < 12; at += 1) await agent.call(`PUT /kv/k${at}`, "v".repeat(100_000));
  for (const release of Object.values(releases)) {
    expect((await release(larger)).text).toContain("limits.max_state_bytes");
    expect((await release(held)).status).toBe(200);
  }
});

test("a backup is restored beside a state of its size, but none that is larger than the limit", async () => {
  const limits = { "limits.max_state_bytes": "1MiB", "limits.max_inflight_bytes": "1MiB" };
  const [large, small] = [await startAgent(), await startAgent(limits)];
  const fill = async ({ url }, count) => {
    for (let at = 0; at < count; at += 1) await fetch(`${url}/kv/k${at}`, { method: "PUT", body: "v".repeat(100_000) });
  };
  const backupOf = async ({ url }) => (await fetch(`${url}/snapshot`)).arrayBuffer();
  await fill(small, 20);
  const own = await backupOf(small);
  expect(await small.call("PUT /snapshot", new Uint8Array(own))).toMatchObject({ status: 200 });
  await fill(large, 60);
  const refused = await small.call("PUT /snapshot", new Uint8Array(await backupOf(large)));
  expect(refused).toMatchObject({ status: 503, body: { error: "state_full" } });
  const { state_bytes: size } = (await large.call("GET /health")).body.kv_store;
  // The record of the backup was written after it.
  expect(Number(/takes (\d+) bytes/.exec(refused.body.message)?.[1])).toBeWithin(size - 2000, size + 1);
  expect((await small.call("GET /kv/k0")).status).toBe(200);
  expect((await small.call("DELETE /kv/k0")).status).toBe(200);
});

test.each(["POST /acl/bootstrap", "PUT /v1/acl/bootstrap"])(
  "a full cluster accepts %s, so that it can be emptied",
  async (request) => {
    const settings = { "limits.max_state_bytes": "1MiB", data_dir: temporaryFolder() };
    const open = await startAgent(settings);
    for (let at = 0; at < 12; at += 1) await open.call(`PUT /kv/k${at}`, "v".repeat(100_000));
    await open.stop();
    const agent = await startAgent({ ...settings, "acl.enabled": true });
    const { secret, SecretID = secret } = (await agent.call(request)).body ?? {};
    const headers = { "x-konsul-token": SecretID };
    expect((await agent.call("PUT /kv/more", "v".repeat(400_000), headers)).body.error).toBe("state_full");
    expect((await agent.call("DELETE /kv/?recurse", undefined, headers)).status).toBe(200);
    expect((await agent.call("PUT /kv/more", "1", headers)).status).toBe(200);
  },
);

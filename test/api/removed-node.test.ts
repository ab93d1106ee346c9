import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { openAgent, SOON_MISSED, startCluster, stopAgents, temporaryFolder } from "./agent.ts";

afterEach(stopAgents);

test("a node that was removed says so in every answer, and ends the watches on it", async () => {
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder() });
  const [gone] = followers;
  const id = (await gone.call("GET /cluster/attention")).body.server;
  await leader.call("PUT /kv/a", "1");
  const stream = (await fetch(`${gone.url}/watch`)).text();
  const { headers } = await gone.call("GET /kv/a?consistent");
  const waiting = gone.call(`GET /kv/a?index=${headers.get("x-konsul-index")}&wait=5m`);
  expect((await leader.call(`DELETE /cluster/leave/${id}`)).status).toBe(200);

  expect(await stream).toContain("removed from the cluster");
  const removed = { error: "untrusted_node", message: expect.stringContaining("removed from the cluster") };
  expect(await waiting).toMatchObject({ status: 503, body: removed });
  expect(await gone.call("GET /kv/a")).toMatchObject({ status: 503, body: removed });
  expect(await gone.call("GET /kv/a?consistent")).toMatchObject({ status: 503, body: removed });
  expect((await gone.call("GET /kv/a")).headers.get("connection")).toBe("close");
  for (const request of [
    "PUT /kv/a",
    "PUT /kv/a?cas=1",
    "GET /changes",
    "GET /cluster/leader",
    "POST /cluster/transfer",
  ]) {
    expect([request, await gone.call(request, request.startsWith("PUT") ? "2" : undefined)]).toMatchObject([
      request,
      { status: 503, body: { message: expect.stringMatching(/^This node serves nothing: this node was removed/) } },
    ]);
  }
  for (const request of ["GET /v1/kv/a?stale", "PUT /v1/kv/a", "GET /v1/agent/services", "PUT /v1/session/create"]) {
    expect([request, (await gone.call(request)).text]).toEqual([request, expect.stringContaining("removed from the")]);
  }
  expect((await gone.call("GET /v1/status/leader")).text).toBe('""');
  expect(await gone.call("GET /health")).toMatchObject({
    status: 503,
    body: { status: "unhealthy", checks: { leader: { status: "fail", message: removed.message } } },
  });
  expect((await gone.call("GET /metrics")).text).toContain("konsul_raft_has_leader 0");
});

test("a node answers the writes that it had handed to the leader before it was removed", async () => {
  // A write that waits for an entry which never comes would outlast this test.
  const { leader, followers } = await startCluster({ follower_writes: "forward", "limits.request_timeout": "10m" });
  const [gone] = followers;
  const id = (await gone.call("GET /cluster/attention")).body.server;
  let isRemoved = false;
  const writers = Array.from({ length: 32 }, async (_, at) => {
    for (let count = 0; !isRemoved; count += 1) await gone.call(`PUT /kv/${at}/${count}`, "1");
  });
  expect((await leader.call(`DELETE /cluster/leave/${id}`)).status).toBe(200);
  isRemoved = true;
  await Promise.all(writers);
});

test("a node that was removed while it was away hears of it from members that forgot it, and remembers it", async () => {
  const trimmed = { "raft.snapshot_interval": "100ms", "raft.snapshot_threshold": 20, "raft.trailing_logs": 1 };
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder(), ...SOON_MISSED, ...trimmed });
  const [gone, other] = followers;
  const { server: id } = (await gone.call("GET /cluster/attention")).body;
  await leader.call("PUT /kv/a", "1");
  await gone.stop();
  expect((await leader.call(`DELETE /cluster/leave/${id}`)).status).toBe(200);
  const stay = [leader, other];
  const snapshots = async (agent) =>
    Number(/snapshot_duration_seconds_count (\d+)/.exec((await agent.call("GET /metrics")).text)?.[1]);
  const before = await Promise.all(stay.map(snapshots));
  const write = async () => {
    await leader.call("PUT /kv/b", "1");
    return Promise.all(stay.map(snapshots));
  };
  await until("both have taken three snapshots", write, {
    is: (counts) => counts.every((count, at) => count >= before[at] + 3),
    everyMs: 0,
  });
  await Promise.all(stay.map(async (agent) => agent.stop()));
  const back = await Promise.all(stay.map(async (agent) => agent.again()));

  const late = await gone.again();
  const removed = { status: 503, body: { message: expect.stringContaining("removed from the cluster") } };
  await until("reads are refused", async () => (await late.call("GET /kv/a")).status, { equals: 503 });
  expect(await late.call("GET /kv/a")).toMatchObject(removed);
  await Promise.all([late, ...back].map(async (agent) => agent.stop()));
  expect(await (await gone.again()).call("GET /kv/a")).toMatchObject(removed);
});

test("a node that dies while its failed disk is being replaced comes back, although its old folder is whole again", async () => {
  const folder = temporaryFolder();
  const { leader, followers, peers } = await startCluster({ data_dir: folder, ...SOON_MISSED });
  const [gone] = followers;
  const { server: id } = (await gone.call("GET /cluster/attention")).body;
  // A busy machine may hold an election meanwhile.
  await until("a write succeeds", async () => (await leader.call("PUT /kv/a", "1")).status, { equals: 200 });
  await gone.stop();
  // The others admit its next incarnation, of which nothing is left.
  const at = Number(id.split("-")[1]);
  const lost = temporaryFolder();
  const next = await openAgent({
    "raft.node_id": id,
    "raft.bind_addr": peers[at],
    "raft.join_addresses": peers.filter((_, one) => one !== at),
    "raft.join_tokens": ["secret"],
    data_dir: lost,
    ...SOON_MISSED,
  });
  await until("a read succeeds", async () => (await next.call("GET /kv/a?consistent")).status, { equals: 200 });
  await next.stop();
  rmSync(lost, { recursive: true });
  writeFileSync(join(folder, String(at), "raft", "returns"), "");

  const back = await gone.again();
  await until("a read succeeds", async () => (await back.call("GET /kv/a?consistent")).status, { equals: 200 });
  expect(back.log()).toContain("replaced it with a new incarnation");
});

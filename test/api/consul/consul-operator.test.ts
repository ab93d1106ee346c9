import { afterAll, expect, test } from "bun:test";
import { watchUpdates, watchOf } from "../../../src/cli/consul/watch-types.ts";
import { parseArgs } from "../../../src/cli/consul/args.ts";
import { until } from "../../until.ts";
import { startAgent, startCluster, stopAgents, temporaryFolder } from "../agent.ts";

afterAll(stopAgents);

const { leader, followers } = await startCluster();
const [follower, other] = followers;

test("every server names the leader and all servers, by the addresses that the Raft configuration has", async () => {
  const { Servers } = (await follower.call("GET /v1/operator/raft/configuration")).body;
  expect(Servers.map(({ Voter }) => Voter)).toEqual([true, true, true]);
  const [led] = Servers.filter(({ Leader }) => Leader);
  for (const node of [leader, follower, other]) {
    expect((await node.call("GET /v1/status/leader")).body).toBe(led.Address);
    expect((await node.call("GET /v1/status/peers")).body).toEqual(Servers.map(({ Address }) => Address));
  }
});

test("the port of each member takes joins, and a live server keeps its place at force-leave", async () => {
  const members = (await follower.call("GET /v1/agent/members")).body;
  const peers = (await leader.call("GET /v1/status/peers")).body;
  expect(members.map(({ Addr, Port }) => `${Addr}:${Port}`).toSorted()).toEqual(peers.toSorted());
  expect((await follower.call(`PUT /v1/agent/join/${peers[0]}`)).status).toBe(200);
  expect((await leader.call(`PUT /v1/agent/force-leave/${members[0].Name}`)).status).toBe(200);
  expect((await leader.call("GET /v1/status/peers")).body).toHaveLength(3);
});

test("every server knows how far the others are", async () => {
  for (const node of [leader, follower, other]) {
    const { Servers } = (await node.call("GET /v1/operator/raft/configuration")).body;
    expect(Servers.map(({ LastIndex }) => LastIndex > 0)).toEqual([true, true, true]);
    expect((await node.call("GET /v1/operator/raft/configuration?stale")).body.Servers).toHaveLength(3);
  }
});

test("a follower answers a transaction on the catalog with the rows that every server has then", async () => {
  const answer = await follower.call("PUT /v1/txn", [
    { KV: { Verb: "set", Key: "f", Value: "MQ==" } },
    { Node: { Verb: "set", Node: { Node: "ext", Address: "127.10.0.9" } } },
    { Service: { Verb: "set", Node: "ext", Service: { Service: "web", Port: 80 } } },
  ]);
  const [{ KV }, { Node }, { Service }] = answer.body.Results;
  expect([KV.ModifyIndex, Node.Node, Service.Port]).toEqual([Service.ModifyIndex, "ext", 80]);
  for (const server of [leader, other]) {
    const { body } = await server.call("GET /v1/health/service/web?consistent");
    expect(body).toMatchObject([{ Node, Service: { ID: "web", ModifyIndex: Service.ModifyIndex } }]);
  }
});

test("of several changes of autopilot's settings from the same index one is done", async () => {
  const path = "/v1/operator/autopilot/configuration";
  for (let round = 0; round < 3; round += 1) {
    const { ModifyIndex, ...settings } = (await leader.call(`GET ${path}`)).body;
    const answers = await Promise.all(
      [leader, follower, leader, follower].map(async (server, at) =>
        server.call(`PUT ${path}?cas=${ModifyIndex}`, { ...settings, MaxTrailingLogs: 1000 * round + at + 1 }),
      ),
    );
    expect(answers.map(({ text }) => text).toSorted()).toEqual(["false", "false", "false", "true"]);
  }
});

test("autopilot's settings are read and set on every server", async () => {
  const before = (await follower.call("GET /v1/operator/autopilot/configuration")).body;
  expect(before).toMatchObject({ LastContactThreshold: expect.stringMatching(/^\d+m?s$/), UpgradeVersionTag: "" });
  const wanted = { ...before, MaxTrailingLogs: 500, LastContactThreshold: "300ms", ServerStabilizationTime: null };
  expect((await follower.call("PUT /v1/operator/autopilot/configuration?cas=99999", wanted)).text).toBe("false");
  const cas = `?cas=${before.ModifyIndex}`;
  expect((await follower.call(`PUT /v1/operator/autopilot/configuration${cas}`, wanted)).text).toBe("true");
  const after = (await leader.call("GET /v1/operator/autopilot/configuration")).body;
  expect(after).toMatchObject({ MaxTrailingLogs: 500, LastContactThreshold: "300ms" });
  expect(after.ServerStabilizationTime).toBe(before.ServerStabilizationTime);
});

test("autopilot's tags and a stabilization time of 0s read back, also after a native change", async () => {
  const path = "/v1/operator/autopilot/configuration";
  const before = (await leader.call(`GET ${path}`)).body;
  const wanted = { RedundancyZoneTag: "az", UpgradeVersionTag: "build", ServerStabilizationTime: "0s" };
  await follower.call(`PUT ${path}`, { ...before, ...wanted });
  expect((await leader.call("PUT /cluster/autopilot", { max_trailing_logs: 600 })).status).toBe(200);
  expect((await leader.call(`GET ${path}`)).body).toMatchObject({ ...wanted, MaxTrailingLogs: 600 });
  await follower.call(`PUT ${path}`, before);
  expect((await leader.call(`GET ${path}`)).body).toMatchObject({ RedundancyZoneTag: "", UpgradeVersionTag: "" });
});

test("health and state of all servers come from the leader, through any server", async () => {
  // Without a leader for the moment, clients repeat the request.
  const health = await until("a leader responds", () => follower.call("GET /v1/operator/autopilot/health"), {
    is: ({ status }) => status !== 500,
  });
  expect([200, 429]).toContain(health.status);
  expect(health.body.Servers).toHaveLength(3);
  expect(health.body.Servers[0]).toMatchObject({ SerfStatus: "alive", LastContact: expect.any(String), Voter: true });
  const { Leader, Voters, Servers } = (await other.call("GET /v1/operator/autopilot/state")).body;
  expect(Voters).toHaveLength(3);
  expect(Servers[Leader]).toMatchObject({ ID: Leader, Status: "leader", NodeType: "voter" });
});

test("an event reaches a client that waits on another server, and its index is made of its id", async () => {
  expect((await follower.call("GET /v1/event/list")).headers.get("x-consul-index")).toBe("1");
  const waiting = other.call("GET /v1/event/list?name=deploy&index=1&wait=60s");
  const fired = await follower.call("PUT /v1/event/fire/deploy?node=node", "now");
  expect(fired.body).toEqual({
    ID: expect.any(String),
    Name: "deploy",
    Payload: "bm93",
    NodeFilter: "node",
    ServiceFilter: "",
    TagFilter: "",
    Version: 1,
    LTime: 0,
  });
  const seen = await waiting;
  expect(seen.body).toEqual([fired.body]);
  const digits = fired.body.ID.replaceAll("-", "");
  const index = BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
  expect(seen.headers.get("x-consul-index")).toBe(String(index));
  expect((await leader.call("GET /v1/event/list?name=other")).body).toEqual([]);
});

test("a server shows the events that mean its node, as they came", async () => {
  const nameOf = async ({ call }: typeof other) => (await call("GET /v1/agent/self")).body.Config.NodeName;
  const listed = async ({ call }: typeof other) =>
    (await call("GET /v1/event/list?name=restart")).body.map(({ Payload }: { Payload: string }) => atob(Payload));
  const service = { Name: "shop", Port: 80, Tags: ["blue"] };
  expect((await other.call("PUT /v1/agent/service/register", service)).status).toBe(200);
  for (const [query, payload] of [
    [`node=^${await nameOf(other)}$`, "by node"],
    ["service=^sh&tag=^blue$", "by service and tag"],
    ["service=^sh&tag=^green$", "by another tag"],
    ["service=late", "before the service"],
    ["", "to all"],
  ])
    expect((await leader.call(`PUT /v1/event/fire/restart?${query}`, payload)).status).toBe(200);
  await until("the event is listed", async () => (await listed(other)).at(-1), { equals: "to all" });
  await other.call("PUT /v1/agent/service/register", { Name: "late", Port: 81 });
  expect(await listed(other)).toEqual(["by node", "by service and tag", "to all"]);
  await until("the event is listed", async () => (await listed(follower)).at(-1), { equals: "to all" });
  expect(await listed(follower)).toEqual(["to all"]);
  for (const query of ["node=(", "service=a&tag=(", "tag=a"])
    expect((await leader.call(`PUT /v1/event/fire/restart?${query}`, "")).status).toBe(500);
});

test("a server that starts again shows its events, and a handler that starts with it does no old work once more", async () => {
  const settings = { data_dir: temporaryFolder() };
  const first = await startAgent(settings);
  expect((await first.call("PUT /v1/event/fire/deploy", "old")).status).toBe(200);
  expect((await first.call("PUT /v1/event/fire/deploy?node=another", "not here")).status).toBe(200);
  expect((await first.call("GET /v1/event/list")).body).toMatchObject([{ Payload: btoa("old") }]);
  await first.stop();
  const second = await startAgent(settings);
  expect((await second.call("GET /v1/event/list")).body).toMatchObject([{ Payload: btoa("old") }]);
  expect((await second.call("PUT /v1/event/fire/other", "")).status).toBe(200);
  const watch = watchOf(parseArgs(["-type=event", "-name=deploy"], { type: "string", name: "string" }));
  const news = watchUpdates(watch, async (path, query) => {
    const { body, headers } = await second.call(`GET /v1/${path}?${new URLSearchParams({ ...query })}`);
    return { value: body, headers };
  });
  expect(await news.next()).toMatchObject({ value: { data: "[]" } });
  const next = news.next();
  expect((await second.call("PUT /v1/event/fire/deploy", "new")).status).toBe(200);
  expect(JSON.parse((await next).value?.data ?? "")).toMatchObject([{ Payload: btoa("new") }]);
});

test("a snapshot is a gzipped tar, and comes back through any server", async () => {
  await follower.call("PUT /v1/kv/kept?flags=18446744073709551615", "1");
  const saved = await fetch(`${follower.url}/v1/snapshot`);
  expect(saved.headers.get("content-type")).toBe("application/x-gzip");
  expect(Number(saved.headers.get("x-consul-index"))).toBeGreaterThan(1);
  const archive = await saved.bytes();
  const files = await new Bun.Archive(archive).files();
  expect([...files.keys()]).toEqual(["meta.json", "state.bin", "SHA256SUMS"]);
  await follower.call("DELETE /v1/kv/kept");
  const damaged = archive.slice();
  damaged[archive.length >> 1] ^= 1;
  for (const server of [leader, other]) {
    expect((await server.call("PUT /v1/snapshot", damaged)).status).toBe(500);
    for (const wrong of [archive.subarray(0, archive.length >> 1), Bun.gzipSync("no tar"), "nonsense"]) {
      const refused = await server.call("PUT /v1/snapshot", wrong);
      expect([refused.status, refused.text]).toEqual([500, expect.stringContaining("failed to read snapshot file: ")]);
    }
    expect(server.log()).not.toContain("unexpected way");
  }
  expect((await leader.call("GET /v1/kv/kept")).status).toBe(404);
  const restored = await other.call("PUT /v1/snapshot", archive);
  expect([restored.status, restored.text]).toEqual([200, ""]);
  expect((await leader.call("GET /v1/kv/kept")).text).toContain('"Flags":18446744073709551615');
});

test("features that are left out have fixed answers, which wait as other lists do", async () => {
  const empty = await leader.call("GET /v1/connect/intentions");
  expect([empty.text, Number(empty.headers.get("x-consul-index")) > 0]).toEqual(["[]", true]);
  const index = empty.headers.get("x-consul-index");
  const waited = await leader.call(`GET /v1/query?index=${index}&wait=50ms`);
  expect(waited.headers.get("x-consul-index")).toBe(index);
  expect((await leader.call("GET /v1/config/proxy-defaults/global")).status).toBe(404);
  expect((await leader.call("GET /v1/agent/connect/ca/roots")).body).toMatchObject({ Roots: [{ Active: true }] });
  expect((await leader.call("GET /v1/coordinate/datacenters")).body).toMatchObject([{ Datacenter: "dc1" }]);
});

test("leadership moves on request, and every server shows where", async () => {
  const { Servers } = (await follower.call("GET /v1/operator/raft/configuration")).body;
  const { ID } = Servers.find(({ Leader }) => !Leader);
  const moved = await follower.call(`POST /v1/operator/raft/transfer-leader?id=${ID}`);
  expect(moved.body).toEqual({ Success: true });
  for (const node of [leader, follower, other]) {
    const now = async () => (await node.call("GET /v1/operator/raft/configuration")).body.Servers;
    await until("the chosen server leads", async () => (await now()).find(({ Leader }) => Leader)?.ID, { equals: ID });
  }
  expect((await other.call("DELETE /v1/operator/raft/peer")).status).toBe(400);
  expect((await other.call("DELETE /v1/operator/raft/peer?id=nobody")).status).toBe(500);
});

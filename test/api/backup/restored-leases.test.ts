import { afterAll, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { konsul } from "../../cli/command.ts";
import { until } from "../../until.ts";
import { call, startAgent, startCluster, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const start = async () => startAgent({ "etcd.port": freePorts(1)[0] });
const etcd = async (agent, path, body) => (await call(agent.etcd, `POST /v3/${path}`, body)).body;
const save = async ({ url }, path = "/snapshot") => (await fetch(`${url}${path}`)).bytes();
const isGone = (agent, key) => async () => (await agent.call(`GET /kv/${key}`)).status === 404;

test.each(["/snapshot", "/v1/snapshot"])("%s restores TTLs and leases in full, and they expire", async (path) => {
  const [source, { nodes, leader }] = await Promise.all([start(), startCluster({ "etcd.port": 1 })]);
  await source.call("PUT /kv/long?ttl=8000h", "1");
  for (const [ID, TTL] of Object.entries({ 7: 1000, 8: 1000, 9: 3 })) await etcd(source, "lease/grant", { ID, TTL });
  for (const [name, lease] of Object.entries({ a: 7, b: 7, brief: 9 }))
    await etcd(source, "kv/put", { key: btoa(name), value: btoa("1"), lease });
  await source.call("PUT /kv/short?ttl=3s", "1");
  const backup = await save(source, path);

  // The target has used up a part of a lease with the same ID, and has one that the backup lacks.
  for (const ID of [7, 10]) await etcd(leader, "lease/grant", { ID, TTL: 100 });
  await leader.call("PUT /kv/passed?ttl=2s", "1");
  await until("the leader has led for seconds", isGone(leader, "passed"));
  const before = performance.now();
  expect((await leader.call(`PUT ${path}`, backup)).status).toBe(200);
  // Lets the keeper look at the restored leases.
  await until("the lease counts down", async () => (await etcd(leader, "lease/timetolive", { ID: 7 })).TTL < 1000);
  const lease = await etcd(leader, "lease/timetolive", { ID: 7, keys: true });
  expect(lease).toMatchObject({ grantedTTL: "1000", keys: [btoa("a"), btoa("b")] });
  expect(Number(lease.TTL)).toBeGreaterThanOrEqual(Math.floor(1000 - (performance.now() - before) / 1000));
  expect((await etcd(leader, "lease/timetolive", { ID: 8 })).grantedTTL).toBe("1000");
  expect((await etcd(leader, "lease/timetolive", { ID: 10 })).TTL).toBe("-1");
  expect((await etcd(leader, "lease/keepalive", { ID: 7 })).result.TTL).toBe("1000");

  await etcd(leader, "lease/revoke", { ID: 7 });
  for (const node of nodes) {
    for (const key of ["a", "b", "brief", "short"]) await until(`${key} is deleted`, isGone(node, key));
    const { body } = await until("the expiry has a date", async () => node.call("GET /kv/long"), {
      is: (response) => response.body.expires,
    });
    expect(Date.parse(body.expires) - Date.now()).toBeGreaterThan(7999 * 3_600_000);
  }
});

test("sessions, locks and the keys of sessions are named by the restore, its dry run and the commands", async () => {
  const agent = await start();
  for (const [Name, Behavior] of Object.entries({ one: "release", two: "delete" })) {
    const { ID } = (await agent.call("PUT /v1/session/create", { Name, Behavior })).body;
    await agent.call(`PUT /v1/kv/${Behavior}?acquire=${ID}`, "1");
  }
  await agent.call("PUT /kv/ttl?ttl=1h", "1");
  const [input, archive] = [await save(agent), await save(agent, "/v1/snapshot")];
  for (const request of ["PUT /snapshot?check", "PUT /snapshot"]) {
    const { left_out: leftOut } = (await agent.call(request, input)).body;
    expect(leftOut).toEqual({
      sessions: { count: 2, names: expect.arrayContaining(["one", "two"]) },
      locks: { count: 1, names: ["release"] },
      session_keys: { count: 1, names: ["delete"] },
      expiring_keys: { count: 0, names: [] },
    });
  }
  const { headers } = await agent.call("PUT /v1/snapshot", archive);
  expect(headers.get("x-konsul-left-out")).toBe("sessions=2, locks=1, session_keys=1");
  for (const flag of ["--dry-run", "--yes"]) {
    const { out, problems } = await konsul(["snapshot", "restore", "-", flag], { url: agent.url, input });
    expect(out + problems).toContain('\nLeft out: 1 key tied to a session: "delete"\n');
  }
  expect((await agent.call("GET /kv/?keys")).body.keys).toEqual(["release", "ttl"]);
});

test("no range before a restore has a key with the restore's revision", async () => {
  const agent = await start();
  for (const key of ["a/1", "a/2"]) await agent.call(`PUT /kv/${key}`, "1");
  const backup = await save(agent);
  const { revision } = (await etcd(agent, "kv/put", { key: btoa("a/1"), value: btoa("2") })).header;
  const restored = (await agent.call("PUT /snapshot", backup)).body.modify_index;
  const range = async (key, end, at) => etcd(agent, "kv/range", { key: btoa(key), range_end: btoa(end), revision: at });
  for (const next of ["b", "a/2", "b"]) {
    for (const [key, end] of Object.entries({ "a/": "a0", "a/2": "" }))
      expect((await range(key, end, revision)).message).toContain("compacted");
    expect((await range("a/1", "", revision)).kvs).toMatchObject([{ value: btoa("2"), mod_revision: revision }]);
    expect((await range("a/", "a0", restored)).count).toBe("2");
    await agent.call(`PUT /kv/${next}`, "3");
  }
});

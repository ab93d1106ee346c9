// The audit log names what each request changes, whichever API and whichever node takes it.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import * as M from "../../src/api/etcd/messages.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { untilLines } from "../until.ts";
import { call, startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "./agent.ts";
import { connect, key } from "./etcd-client.ts";

const VALUE = "VALUE-MARKER";
const base64 = (text) => Buffer.from(text).toString("base64");
const files = { servers: join(temporaryFolder(), "servers"), machine: join(temporaryFolder(), "machine") };
let [cluster, machine, count] = [undefined, undefined, 0];

beforeAll(async () => {
  cluster = await startCluster({ "dns.port": 0, "etcd.port": 0, "acl.enabled": true, "audit.file": files.servers });
  const [port] = freePorts(1);
  machine = await startMachine(cluster.peers, {
    "raft.node_name": "m1",
    "etcd.port": port,
    "audit.file": files.machine,
  });
});
afterAll(stopAgents);

async function lineIn(file, isWanted) {
  const find = (lines) => lines.map((line) => JSON.parse(line)).find(isWanted);
  const found = find(await untilLines(file, find));
  const { time: _, actor: _a, address: _b, request_id: _c, method: _d, path: _e, status: _f, ...names } = found;
  return names;
}

/** Sends a request that must succeed. `names` are those in the audit log of the agent that took it. */
async function change(agent, request, body?, token = cluster.token) {
  const id = `audit-${(count += 1)}`;
  const headers = { authorization: `Bearer ${token}`, "x-request-id": id };
  const answer = await call(request.includes(" /v3/") ? agent.etcd : agent.url, request, body, headers);
  expect([request, answer.status, answer.headers.get("x-konsul-audit")]).toEqual([request, 200, null]);
  const namesIn = async (file) => lineIn(file, ({ request_id }) => request_id === id);
  return { ...answer, namesIn, names: await namesIn(agent === machine ? files.machine : files.servers) };
}

const PLACES = { leader: () => cluster.leader, follower: () => cluster.followers[0], "client agent": () => machine };

for (const [place, agentOf] of Object.entries(PLACES)) {
  const names = async (request, body?) => (await change(agentOf(), request, body)).names;
  const p = `${place[0]}/`;

  test(`the keys of a change at the ${place} are named`, async () => {
    const [a, b] = [`${p}a`, `${p}b`];
    const operations = [
      { op: "set", key: a, value: VALUE },
      { op: "set", key: b, value: VALUE },
      { op: "check-index", key: "read", index: 0 },
    ];
    const txn = await change(agentOf(), "POST /kv/txn", { operations });
    expect([txn.names, await txn.namesIn(files.servers)]).toEqual([{ keys: [a, b] }, { keys: [a, b] }]);
    expect(await names(`PUT /kv/${p}ttl?ttl=1h`, VALUE)).toEqual({ keys: [`${p}ttl`] });
    expect(await names(`DELETE /kv/${p}?recurse`)).toEqual({ prefixes: [p] });
    expect(await names(`PUT /kv/?prefix=${p}&revert=${txn.body.modify_index}`)).toMatchObject({ keys: [a, b] });
    const session = (await change(agentOf(), "POST /sessions", { ttl: "1h" })).body.id;
    expect(await names(`PUT /kv/${a}?acquire=${session}`, VALUE)).toEqual({ keys: [a], sessions: [session] });
    expect(await names(`DELETE /sessions/${session}`)).toEqual({ keys: [a], sessions: [session] });
    expect(await names(`PUT /v1/kv/${a}`, VALUE)).toEqual({ keys: [a] });
    const verbs = [
      { Verb: "set", Key: b, Value: base64(VALUE) },
      { Verb: "get", Key: a },
      { Verb: "delete-tree", Key: `${p}x/` },
    ];
    expect(
      await names(
        "PUT /v1/txn",
        verbs.map((KV) => ({ KV })),
      ),
    ).toEqual({ keys: [b], prefixes: [`${p}x/`] });
  });

  test(`the keys of etcd's calls at the ${place} are named`, async () => {
    const put = (name, more = {}) => ({ key: base64(name), value: base64(VALUE), ...more });
    const range = (from, to) => ({ key: base64(from), range_end: base64(to) });
    const lease = (await change(agentOf(), "POST /v3/lease/grant", { TTL: 600 })).body.ID;
    expect(await names("POST /v3/kv/put", put(`${p}e`, { lease }))).toEqual({ keys: [`${p}e`] });
    expect(await names("POST /v3/lease/revoke", { ID: lease })).toEqual({ keys: [`${p}e`], leases: [lease] });
    const success = [
      { request_put: put(`${p}f`) },
      { request_txn: { success: [{ request_delete_range: range("x/", "x0") }] } },
    ];
    expect(await names("POST /v3/kv/txn", { success })).toEqual({ keys: [`${p}f`], prefixes: ["x/"] });
    expect(await names("POST /v3/kv/deleterange", range("x", "z"))).toEqual({ ranges: ["[x, z)"] });
    const client = connect(agentOf().etcd, cluster.token);
    await client.ask("KV/DeleteRange", [M.DeleteRangeRequest, M.DeleteRangeResponse], key(`${p}grpc`));
    client.close();
    const file = agentOf() === machine ? files.machine : files.servers;
    expect(await lineIn(file, ({ keys }) => keys?.includes(`${p}grpc`))).toEqual({ keys: [`${p}grpc`] });
  });

  test(`the services, tokens and policies of a change at the ${place} are named`, async () => {
    const web = { services: ["web"], instances: [`web-${p[0]}`] };
    const [id] = web.instances;
    expect(await names("PUT /register", { name: "web", id, port: 80, meta: { note: VALUE } })).toEqual(web);
    expect(await names(`DELETE /deregister/web?id=${id}`)).toEqual(web);
    expect(await names("PUT /v1/agent/service/register", { Name: "web", ID: id, Meta: { note: VALUE } })).toMatchObject(
      web,
    );
    expect(await names(`PUT /v1/agent/service/maintenance/${id}?enable=true`)).toMatchObject(web);
    expect(await names(`PUT /v1/agent/service/deregister/${id}`)).toMatchObject(web);
    const Service = { Service: "web", ID: id };
    expect(await names("PUT /v1/catalog/register", { Node: "ext", Address: "a", Service })).toEqual({
      ...web,
      nodes: ["ext"],
    });
    expect(await names("PUT /v1/catalog/deregister", { Node: "ext" })).toEqual({ services: ["web"], nodes: ["ext"] });
    expect(await names("PUT /v1/acl/policy", { Name: id, Rules: "" })).toEqual({ policies: [id] });
    const token = await change(agentOf(), "PUT /v1/acl/token", {});
    expect(token.names).toEqual({ tokens: [token.body.AccessorID] });
    const all = Object.values(files)
      .filter(existsSync)
      .map((file) => readFileSync(file, "utf8"))
      .join();
    for (const secret of [VALUE, base64(VALUE), cluster.token, token.body.SecretID]) expect(all).not.toContain(secret);
  });
}

test("a client agent is not told the keys that its client may not read", async () => {
  const { leader } = cluster;
  await change(leader, "PUT /v1/acl/policy", { Name: "sessions", Rules: 'session_prefix "" { policy = "write" }' });
  const token = (await change(leader, "PUT /v1/acl/token", { Policies: [{ Name: "sessions" }] })).body.SecretID;
  const session = (await change(leader, "POST /sessions", { ttl: "1h" })).body.id;
  await change(machine, `PUT /kv/hidden?acquire=${session}`, "1");
  const { names, namesIn } = await change(machine, `DELETE /sessions/${session}`, undefined, token);
  expect(names).toEqual({ sessions: [session] });
  expect(await namesIn(files.servers)).toEqual({ sessions: [session], keys: ["hidden"] });
});

test("without ACLs a write names its key, and a long path is cut", async () => {
  const file = join(temporaryFolder(), "audit");
  const agent = await startAgent({ "audit.file": file });
  await agent.call("PUT /kv/plain", "1");
  expect(await lineIn(file, ({ path }) => path === "/kv/plain")).toEqual({ keys: ["plain"] });
  await agent.call(`PUT /kv/long?x=${"x".repeat(10_000)}`, "1");
  expect(await lineIn(file, ({ path }) => path.length === 4096)).toEqual({});
});

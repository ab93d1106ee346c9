import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { apisOf } from "../../../src/agent/compose-http.ts";
import * as M from "../../../src/api/etcd/messages.ts";
import { effectOf } from "../../../src/api/http/endpoint.ts";
import { run } from "../../../src/cli/run.ts";
import { Konsul } from "../../../src/client/package.ts";
import { captured } from "../../cli/in-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { expectListed } from "../../listed.ts";
import { until } from "../../until.ts";
import { call, startCluster, startMachine, stopAgents, temporaryFolder, type TestAgent } from "../agent.ts";
import { connect, key as etcdKey } from "../etcd-client.ts";
import { addLoginMethod } from "../login-method.ts";
import { DELETING, OTHERS, REMOVING, type Deletion } from "./routes.ts";

const LARGE = "v".repeat(500_000);
let cluster: Awaited<ReturnType<typeof startCluster>>;
let machine: TestAgent;
let count = 0;

const PLACES = {
  "the leader": () => cluster.leader,
  "a follower": () => cluster.followers[0],
  "a client agent": () => machine,
};

async function ask(agent: TestAgent, request: string, body?: unknown, headers = {}) {
  const all = { "x-konsul-token": cluster.token, ...headers };
  if (!request.includes(" /v3/")) return agent.call(request, body, { "x-konsul-forward": "true", ...all });
  return call(agent.etcd, request, body, { authorization: all["x-konsul-token"] });
}

const senderAt = (agent: TestAgent) => async (request: string, body?: unknown) => {
  const response = await ask(agent, request, body);
  expect([request, response.status, response.text]).toEqual([request, 200, response.text]);
  return response.body;
};
const send = async (request: string, body?: unknown) => senderAt(cluster.leader)(request, body);
const shows = async (path: string, mark: string) => (await ask(cluster.leader, `GET ${path}`)).text.includes(mark);

function setLimit(size: string) {
  for (const node of cluster.nodes) void node.reloadWith({ "limits.max_state_bytes": size });
}

/** Runs `prepare` while there is room. Afterwards, the cluster is full. */
async function withRoom<T>(prepare: () => Promise<T>): Promise<T> {
  setLimit("1GiB");
  const prepared = await prepare().finally(() => setLimit("1MiB"));
  await expectFull();
  return prepared;
}

async function expectFull() {
  expect((await ask(cluster.leader, "PUT /kv/more", "1")).body.error).toBe("state_full");
}

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true, "etcd.port": 0, "dns.port": 0 });
  machine = await startMachine(cluster.peers, { "raft.node_name": "m1", "dns.port": 0, "etcd.port": freePorts(1)[0] });
  // More than the limit and its reserve, so that no application has a share.
  for (let at = 0; at < 12; at += 1) await send(`PUT /kv/large/${at}`, LARGE);
});
afterAll(stopAgents);

test("every route that writes is classified", () => {
  const writing: string[] = [];
  for (const api of apisOf({ acl: {}, etcd: { port: 1 }, tls: {} }))
    api.addRoutes({
      add: (method, path, endpoint) => effectOf(endpoint, method) === "write" && writing.push(`${method} ${path}`),
    });
  const listed = [...Object.keys(DELETING), ...REMOVING, ...OTHERS];
  expectListed("DELETING or OTHERS in test/api/full-cluster/routes.ts", listed, writing);
});

test.each(Object.entries(PLACES))("at %s, a full cluster accepts every request that deletes", async (_, place) => {
  const deletions = await withRoom(async () => {
    const prepared: (Deletion & Record<"mark" | "token" | "name", string>)[] = [];
    for (const prepare of Object.values(DELETING).flat()) {
      const name = `case-${(count += 1)}-x`;
      const deletion = { mark: name, token: cluster.token, name, ...(await prepare(senderAt(place()), name)) };
      await until(`${deletion.shownBy} has ${deletion.mark}`, async () => shows(deletion.shownBy, deletion.mark));
      prepared.push(deletion);
    }
    return prepared;
  });
  const rejected: string[] = [];
  for (const { request, body, token, name, shownBy, mark } of deletions) {
    const takesKey = /^\w+ \/(?:kv|sessions|deregister)\b(?!.*(?:history|prefix=))/.test(request);
    const headers = { "x-konsul-token": token, ...(takesKey ? { "idempotency-key": name } : {}) };
    const { status, text } = await ask(place(), request, body, headers);
    if (status === 200) await until(`${request} has an effect`, async () => !(await shows(shownBy, mark)));
    else rejected.push(`${request} ${JSON.stringify(body)}: ${text}`);
  }
  expect(rejected).toEqual([]);
  await expectFull();
});

test("a transaction that would also write is rejected as a whole", async () => {
  await withRoom(async () => send("PUT /kv/stays", "1"));
  const [key, other] = [btoa("stays"), btoa("other")];
  const nested = { request_txn: { failure: [{ request_put: { key: other } }], compare: [{ key, target: "VERSION" }] } };
  const requests = {
    "POST /kv/txn": {
      operations: [
        { op: "delete", key: "stays" },
        { op: "set", key: "other", value: "1" },
      ],
    },
    "PUT /v1/txn": [{ KV: { Verb: "delete", Key: "stays" } }, { KV: { Verb: "set", Key: "other" } }],
    "POST /v3/kv/txn": { success: [{ request_delete_range: { key } }, nested] },
  };
  for (const place of Object.values(PLACES))
    for (const [request, body] of Object.entries(requests))
      expect((await ask(place(), request, body)).text).toMatch(/max_state_bytes|database space exceeded/);
  expect([await shows("/kv/?keys", "stays"), await shows("/kv/?keys", "other")]).toEqual([true, false]);
});

test("a full cluster accepts a transaction over gRPC whose chosen branch deletes, and a compaction", async () => {
  const { modify_index: revision } = await withRoom(async () => send("PUT /kv/grpc", "1"));
  const client = connect(cluster.followers[0].etcd, cluster.token);
  const txn = { success: [{ request_delete_range: etcdKey("grpc") }], failure: [{ request_put: etcdKey("grpc") }] };
  const response = await client.ask("KV/Txn", [M.TxnRequest, M.TxnResponse], txn).finally(client.close);
  expect(response).toMatchObject({ succeeded: true, responses: [{ response_delete_range: { deleted: 1 } }] });
  await send("POST /v3/kv/compaction", { revision });
});

test.each([
  "kv delete KEY",
  "kv delete KEY --recurse --yes",
  "kv txn TXN",
  "kv revert --prefix KEY --to INDEX --yes",
  "snapshot restore BACKUP --prefix KEY --yes",
])("a full cluster accepts konsul %s, which only deletes", async (line) => {
  const folder = temporaryFolder();
  const [KEY, TXN, BACKUP] = [`command-${(count += 1)}`, join(folder, "txn"), join(folder, "backup")];
  const konsul = async (words: readonly string[]) =>
    captured(async () => run([...words, "--http-addr", machine.url, "--token", cluster.token]));
  writeFileSync(TXN, JSON.stringify([{ op: "delete", key: KEY }]));
  await konsul(["snapshot", "save", BACKUP]);
  const { modify_index: index } = await withRoom(async () => send(`PUT /kv/${KEY}`, "1"));
  const values = { KEY, TXN, BACKUP, INDEX: String(index - 1) };
  const [code, , problems] = await konsul(line.split(" ").map((word) => values[word] ?? word));
  expect([code, problems]).toEqual([0, problems]);
  expect(await shows("/kv/?keys", KEY)).toBe(false);
});

test("keys and sessions expire in a full cluster", async () => {
  await withRoom(async () => {
    await send("PUT /kv/short-lived?ttl=1s", "1");
    await send("POST /sessions", { ttl: "1s", name: "short-lived" });
  });
  for (const path of ["/kv/?keys", "/sessions"])
    await until(`${path} no longer has it`, async () => !(await shows(path, "short-lived")));
});

test("a client agent deregisters a service while the full cluster rejects another", async () => {
  await withRoom(async () => {
    await senderAt(machine)("PUT /v1/agent/service/register", { Name: "former" });
    await until("it is in the catalog", async () => shows("/v1/catalog/services", "former"));
  });
  await senderAt(machine)("PUT /v1/agent/service/register", { Name: "pending" });
  await senderAt(machine)("PUT /v1/agent/service/deregister/former");
  await until("it has left the catalog", async () => !(await shows("/v1/catalog/services", "former")));
  await senderAt(machine)("PUT /v1/agent/service/deregister/pending");
});

test("an operator logs in and deletes with idempotency keys, but these cannot store values", async () => {
  const { login } = await withRoom(async () => {
    await send("PUT /kv/last", "1");
    return addLoginMethod(send, { bind_type: "policy", bind_name: "global-management" });
  });
  const [follower] = cluster.followers;
  const operations = [
    { op: "get", key: "large/0" },
    { op: "delete", key: "absent" },
  ];
  expect((await ask(follower, "POST /kv/txn", { operations })).status).toBe(200);
  expect((await ask(follower, "POST /kv/txn", { operations }, { "idempotency-key": "r" })).body.error).toBe(
    "state_full",
  );

  const { secret: token } = await senderAt(follower)("POST /acl/login", login);
  const konsul = new Konsul({ addresses: [follower.url], token });
  await konsul.kv.transaction([{ op: "delete", key: "last" }]);
  expect(await shows("/kv/?keys", "last")).toBe(false);
});

test("a client agent and a server are removed from a full cluster, and then all keys", async () => {
  await withRoom(async () => undefined);
  const [, leaving] = cluster.followers;
  const { NodeName } = (await senderAt(leaving)("GET /v1/agent/self")).Config;
  await machine.stop();
  // The agent may have deregistered its node itself.
  expect([200, 404]).toContain((await ask(cluster.leader, "DELETE /machines/m1")).status);
  await senderAt(leaving)("POST /leave");
  for (const name of ["m1", NodeName])
    await until(`${name} has left the catalog`, async () => !(await shows("/v1/catalog/nodes", `"Node":"${name}"`)));
  await send("DELETE /kv/?recurse");
});

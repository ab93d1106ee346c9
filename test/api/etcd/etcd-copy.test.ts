// The call by which `konsul migrate` keeps a key's create_revision and version.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { freePorts } from "../../e2e/free-ports.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";

let cluster;
let places;

const ask = async (agent, request: string, body?: object, token = cluster.token) =>
  agent.call(request, body, { "x-konsul-token": token });
const copyOf = (key: string, more = {}) => ({
  key: btoa(key),
  value: btoa("v"),
  create_revision: "5",
  version: "3",
  ...more,
});
const read = async (agent, key: string, more = {}) =>
  (await ask(agent, "POST /v3/kv/range", { key: btoa(key), ...more })).body.kvs;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true, "etcd.port": 0 });
  const machine = await startMachine(cluster.peers, { "etcd.port": freePorts(1)[0] });
  places = { follower: cluster.followers[0], "client agent": machine };
  await ask(cluster.leader, "POST /cluster/advance-index?to=1000");
});

afterAll(stopAgents);

test.each(["follower", "client agent"])(
  "a copy at a %s keeps its numbers in reads, watches and the history",
  async (key) => {
    const agent = places[key];
    const { revision } = (await ask(agent, "POST /v3/kv/copy", { kvs: [copyOf(key)] })).body.header;
    const kv = copyOf(key, { mod_revision: revision });
    for (const node of cluster.nodes) expect(await read(node, key)).toEqual([kv]);
    await ask(agent, "POST /v3/kv/put", { key: btoa(key) });
    expect(await read(agent, key)).toMatchObject([{ create_revision: "5", version: "4" }]);
    expect(await read(agent, key, { revision })).toEqual([kv]);
    expect(await read(agent, key, { revision: revision - 1 })).toBeUndefined();

    const body = JSON.stringify({ create_request: { key: btoa(key), start_revision: revision, prev_kv: true } });
    const watch = await fetch(`${agent.etcd}/v3/watch`, {
      method: "POST",
      body,
      headers: { authorization: cluster.token },
    });
    let text = "";
    for await (const part of watch.body) if ((text += Buffer.from(part).toString()).split("\n").length > 2) break;
    expect(JSON.parse(text.split("\n")[1]).result.events[0]).toEqual({ kv });
  },
);

test.each([
  [400, { create_revision: 1_000_000 }],
  [400, { create_revision: 0 }],
  [400, { version: -1 }],
  [400, { version: "9223372036854775807" }],
  [400, { mod_revision: 7 }],
  [400, { key: "" }],
  [400, { key: btoa("good") }],
  [404, { lease: 9 }],
])("nothing is written, with status %d, if one copy has %j", async (status, fields) => {
  const response = await ask(places.follower, "POST /v3/kv/copy", { kvs: [copyOf("good"), copyOf("bad", fields)] });
  expect([response.status, await read(places.follower, "good")]).toEqual([status, undefined]);
});

test("a copy needs cluster:admin, and the permissions of the same transaction", async () => {
  const keys = { resource: "kv", prefix: "app/", capabilities: ["read", "write"] };
  const admin = { resource: "cluster", capabilities: ["admin"] };
  const statuses = [];
  for (const [name, rules] of Object.entries({ writer: [keys], mover: [keys, admin] })) {
    await ask(cluster.leader, `PUT /acl/policies/${name}`, { rules });
    const { secret } = (await ask(cluster.leader, "POST /acl/tokens", { policies: [name] })).body;
    for (const body of [{ kvs: [copyOf("app/a")] }, { kvs: [copyOf("other")] }, { compare: [{ key: btoa("other") }] }])
      statuses.push((await ask(cluster.leader, "POST /v3/kv/copy", body, secret)).status);
  }
  expect(statuses).toEqual([403, 403, 403, 200, 403, 403]);
});

// etcd's sizes, and the limits that all its streams share.
import { afterEach, expect, test } from "bun:test";
import * as M from "../../src/api/etcd/messages.ts";
import { encode } from "../../src/api/etcd/protobuf.ts";
import { fromUtf8 } from "../../src/base/index.ts";
import { startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { connect, key, under } from "../api/etcd-client.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";

afterEach(stopAgents);

const [PUT, RANGE] = [
  [M.PutRequest, M.PutResponse],
  [M.RangeRequest, M.RangeResponse],
];
const [TXN, WATCH] = [
  [M.TxnRequest, M.TxnResponse],
  [M.WatchRequest, M.WatchResponse],
];
const LARGE = new Uint8Array(1.5 * 1024 * 1024 - 100).fill(7);

async function start(settings = {}) {
  const agent = await startAgent({ "etcd.port": freePorts(1)[0], ...settings });
  return { agent, client: connect(agent.etcd) };
}

function watching(client, request) {
  const responses = [];
  const stream = client.stream("Watch/Watch", WATCH, (response) => responses.push(response));
  stream.send({ create_request: request });
  return { ...stream, responses, events: () => responses.flatMap(({ events }) => events) };
}

test("a value of 1.5 MiB passes a client agent and a follower, and survives a restore", async () => {
  const { leader, peers } = await startCluster({}, 3);
  const client = connect((await startMachine(peers, { "etcd.port": freePorts(1)[0] })).etcd);
  expect(await client.ask("KV/Put", PUT, { ...key("a"), value: LARGE })).toHaveProperty("header");
  const { prev_kv } = await client.ask("KV/Put", PUT, { ...key("a"), value: LARGE, prev_kv: true });
  expect(prev_kv.value).toHaveLength(LARGE.length);
  const backup = await (await fetch(`${leader.url}/snapshot`)).bytes();
  expect((await leader.call("PUT /snapshot", backup)).body).toMatchObject({ keys: 1 });
  expect(Buffer.compare((await client.ask("KV/Range", RANGE, key("a"))).kvs[0].value, LARGE)).toBe(0);
  expect((await leader.call("PUT /kv/a", LARGE)).status).toBe(413);
});

test("a lowered limits.max_value_bytes applies to etcd's clients too", async () => {
  const { client } = await start({ "limits.max_value_bytes": "1KiB" });
  expect(await client.ask("KV/Put", PUT, { ...key("a"), value: new Uint8Array(1025) })).toMatchObject({ code: 3 });
});

test("a streamed range is cut by bytes, and shows one revision to a slow client", async () => {
  const { client } = await start();
  const value = new Uint8Array(400_000);
  for (let at = 10; at < 50; at += 1) await client.ask("KV/Put", PUT, { ...key(`s/${at}`), value });
  const parts = [];
  const stream = client.stream("KV/RangeStream", [M.RangeRequest, M.RangeStreamResponse], ({ range_response }) => {
    if (parts.push(range_response) === 1) stream.pause();
  });
  stream.send({ ...under("s/"), limit: 38 });
  stream.end();
  await until("the first part arrives", () => parts.length);
  await client.ask("KV/DeleteRange", [M.DeleteRangeRequest, M.DeleteRangeResponse], under("s/"));
  stream.resume();
  expect((await stream.ended)["grpc-status"]).toBe("0");
  expect(parts.map(({ kvs }) => kvs.length)).toEqual([...Array.from({ length: 12 }, () => 3), 2]);
  expect(parts.at(-1)).toMatchObject({ count: 40, more: true });
});

test.if(requires("--long"))(
  "a prefix of more than 100,000 keys can be read in a transaction, and deleted",
  async () => {
    const { client } = await start();
    const batch = async (part: number) => {
      const success = Array.from({ length: 128 }, (_, at) => ({ request_put: key(`p/${part}/${at}`) }));
      return client.ask("KV/Txn", TXN, { success });
    };
    for (let part = 0; part < 790; part += 10)
      await Promise.all(Array.from({ length: 10 }, async (_, at) => batch(part + at)));
    await client.ask("KV/Put", PUT, key("p0"));
    const { responses } = await client.ask("KV/Txn", TXN, {
      success: [{ request_range: { ...under("p/"), limit: 1 } }],
    });
    expect(responses[0].response_range).toMatchObject({ count: 101_120, more: true });
    const remove = async (more) =>
      client.ask("KV/DeleteRange", [M.DeleteRangeRequest, M.DeleteRangeResponse], { ...under("p/"), ...more });
    expect((await remove({ prev_kv: true })).message).toContain("nothing was done");
    expect((await remove({})).deleted).toBe(101_120);
    expect((await client.ask("KV/Range", RANGE, under("p"))).kvs.map((kv) => fromUtf8(kv.key))).toEqual(["p0"]);
  },
);

test("etcd's watches neither count against limits.max_watchers nor displace blocking queries", async () => {
  const { agent, client } = await start({ "limits.max_watchers": 10 });
  const streams = [0, 1, 2].map(() => watching(client, key("a")));
  for (const stream of streams) for (let at = 1; at < 6; at += 1) stream.send({ create_request: key("a") });
  const responses = () => streams.flatMap((stream) => stream.responses);
  await until("all watches have a response", () => responses().length, { equals: 18 });
  expect(responses().filter(({ canceled }) => canceled)).toEqual([]);
  const { modify_index } = (await agent.call("PUT /kv/b", "1")).body;
  const blocked = agent.call(`GET /kv/b?index=${modify_index}`);
  await until("all are counted", async () => /^konsul_watchers 19$/m.test((await agent.call("GET /metrics")).text));
  await agent.call("PUT /kv/b", "2");
  expect((await blocked).body.value).toBe("2");
});

test("limits.max_etcd_watches counts the watches of all streams", async () => {
  const { agent, client } = await start({ "limits.max_etcd_watches": 2 });
  const watches = [];
  for (let at = 0; at < 3; at += 1) {
    watches.push(watching(client, key("a")));
    await until("the watch has a response", () => watches[at].responses.length);
  }
  expect(watches.map(({ responses }) => responses[0].canceled)).toEqual([false, false, true]);
  for (const watch of watches) watch.close();
  await until("all are released", async () => /^konsul_watchers 0$/m.test((await agent.call("GET /metrics")).text));
});

test("the token header of Konsul's CLI works, with which migrate writes large values", async () => {
  const { agent } = await start({ "acl.enabled": true });
  const { secret } = (await agent.call("POST /acl/bootstrap")).body;
  const put = async (token: string) =>
    fetch(`${agent.url}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}', headers: { "x-konsul-token": token } });
  expect([(await put(secret)).status, (await put("wrong")).status]).toEqual([200, 401]);
});

test("a missing or unknown token cancels the watch, and not its stream", async () => {
  const { agent } = await start({ "acl.enabled": true });
  for (const [token, reason] of [
    ["", "user name is empty"],
    ["wrong", "invalid auth token"],
  ]) {
    const watch = watching(connect(agent.etcd, token), key("a"));
    watch.send({ create_request: key("b") });
    await until("both watches have a response", () => watch.responses.length, { equals: 2 });
    expect(watch.responses[1]).toMatchObject({ canceled: true, cancel_reason: expect.stringContaining(reason) });
  }
});

test.each([
  ["the feed", 100_000],
  ["the history", 1],
])("a resumed watch gets from %s what a live one got", async (_, window) => {
  const { agent, client } = await start({ data_dir: temporaryFolder(), "limits.watch_window": window });
  const ranges = [under("k/"), key("k/1"), { ...key("k/1"), range_end: key("k/3").key }];
  const live = ranges.map((range) => watching(client, { ...range, prev_kv: true }));
  await until("the watches are created", () => live.every(({ responses }) => responses.length > 0));
  for (let at = 0; at < 40; at += 1) {
    const value = String(at).repeat([1, 1000, 50_000][at % 3]);
    const set = (name: string) => ({ op: "set", key: name, value });
    if (at % 13 === 12) await agent.call("DELETE /kv/k/?recurse");
    else await agent.call("POST /kv/txn", { operations: [set(`k/${at % 4}`), set(`k/${at % 5}`)] });
  }
  await agent.call("PUT /kv/k/1", "end");
  const digest = (events) => events.map((event) => Bun.hash(encode(M.Event, event)));
  const untilEnd = async ({ events }) => until("the last event arrives", () => events().at(-1)?.kv.value.length === 3);
  for (const [at, range] of ranges.entries()) {
    await untilEnd(live[at]);
    for (const first of [0, 9]) {
      const start_revision = live[at].events()[first].kv.mod_revision;
      const resumed = watching(client, { ...range, prev_kv: true, start_revision });
      await untilEnd(resumed);
      expect(digest(resumed.events())).toEqual(
        digest(live[at].events().filter(({ kv }) => kv.mod_revision >= start_revision)),
      );
    }
  }
});

test("a lock waiter that is rejected leaves no key that would block the lock", async () => {
  const { client } = await start({ "limits.max_watchers": 0 });
  const lock = async () => client.ask("Lock/Lock", [M.LockRequest, M.LockResponse], { name: key("l").key });
  expect(await lock()).toHaveProperty("key");
  expect(await lock()).toHaveProperty("code");
  expect((await client.ask("KV/Range", RANGE, under("l/"))).count).toBe(1);
});

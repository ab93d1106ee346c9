// Floods and large lists of etcd's clients: others must not wait for them.
import { connect as connectSocket } from "node:net";
import { afterEach, expect, test } from "bun:test";
import { utf8 } from "../../../src/base/index.ts";
import * as M from "../../../src/api/etcd/messages.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { startAgent, stopAgents } from "../agent.ts";
import { connect, key, under } from "../etcd-client.ts";

afterEach(stopAgents);

const RANGE = [M.RangeRequest, M.RangeResponse];
const PUT = [M.PutRequest, M.PutResponse];

const BAD_HOST = "POST /v3/kv/range HTTP/1.1\r\nHost: a b\r\nContent-Length: 2\r\n\r\n{}";

async function start() {
  const agent = await startAgent({ "etcd.port": freePorts(1)[0] });
  return { ...agent, client: connect(agent.etcd) };
}

test("an answer of 12 MiB comes whole, and others are answered meanwhile", async () => {
  const { client, etcd } = await start();
  const value = new Uint8Array(64 * 1024).fill(7);
  for (let at = 0; at < 192; at += 1) await client.ask("KV/Put", PUT, { ...key(`big/${at}`), value });
  const other = connect(etcd);
  const order: string[] = [];
  const large = client.ask("KV/Range", RANGE, under("big/")).then((found) => {
    order.push("large");
    return found;
  });
  await other.ask("KV/Range", RANGE, key("none"));
  order.push("small");
  const { kvs, count } = await large;
  expect([count, kvs.length, kvs.every((kv) => kv.value.length === value.length)]).toEqual([192, 192, true]);
  expect(order).toEqual(["small", "large"]);
});

test("requests above the limits are refused as etcd refuses them, and the connection goes on", async () => {
  const { client } = await start();
  const put = async (size: number) => client.ask("KV/Put", PUT, { ...key("a"), value: new Uint8Array(size) });
  expect(await put(1.6 * 1024 * 1024)).toEqual({ code: 3, message: "etcdserver: request is too large" });
  expect(await put(3 * 1024 * 1024)).toMatchObject({ code: 8 });
  expect(await put(1000)).toMatchObject({ header: {} });
  const nested = Array.from({ length: 40 }).reduce((inner) => ({ success: [{ request_txn: inner }] }), {});
  expect(await client.ask("KV/Txn", [M.TxnRequest, M.TxnResponse], nested)).toEqual({
    code: 3,
    message: "Transactions may be nested 15 deep",
  });
});

test("each nested transaction may have 128 operations, over gRPC and JSON", async () => {
  const { client, etcd } = await start();
  const puts = (part: number, length: number) =>
    Array.from({ length }, (_, at) => ({ request_put: key(`${part}/${at}`) }));
  const nested = (part: number, length: number) => ({ request_txn: { success: puts(part, length) } });
  const ask = async (success) => client.ask("KV/Txn", [M.TxnRequest, M.TxnResponse], { success });
  expect((await ask([...puts(0, 100), nested(1, 100)])).responses).toHaveLength(101);
  expect((await ask(Array.from({ length: 128 }, (_, part) => nested(part, 128)))).responses).toHaveLength(128);
  expect(await ask([nested(0, 129)])).toEqual({ code: 3, message: "etcdserver: too many operations in txn request" });
  const statusOf = async (length: number) => {
    const list = (part: string, count: number) =>
      Array.from({ length: count }, (_, at) => ({ request_put: { key: btoa(`${part}/${at}`) } }));
    const body = JSON.stringify({ success: [...list("a", 100), { request_txn: { success: list("b", length) } }] });
    return (await fetch(`${etcd}/v3/kv/txn`, { method: "POST", body })).status;
  };
  expect([await statusOf(100), await statusOf(129)]).toEqual([200, 400]);
});

test("what is neither HTTP/2 nor HTTP/1.1 ends its own connection alone", async () => {
  const { client, etcd } = await start();
  for (const text of [
    "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx",
    "nonsense\r\n\r\n",
    "\0\0\0",
    BAD_HOST,
  ]) {
    const socket = connectSocket(Number(new URL(etcd).port), "127.0.0.1");
    const closed = new Promise((resolve) => void socket.on("close", resolve).on("error", resolve));
    socket.end(text);
    socket.resume();
    await closed;
  }
  expect(await client.ask("KV/Put", PUT, key("a"))).toMatchObject({ header: {} });
});

test("clients that vanish in the middle of their watches do not disturb writes", async () => {
  const { client, etcd, call } = await start();
  for (let round = 0; round < 5; round += 1) {
    const gone = connect(etcd);
    const events = [];
    const watch = gone.stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], (answer) => events.push(answer));
    watch.ended.catch(() => undefined);
    for (const terms of [{}, { start_revision: 1, prev_kv: true }])
      watch.send({ create_request: { ...key("a"), ...terms } });
    const json = new AbortController();
    const body = JSON.stringify({ create_request: { key: "YQ==", start_revision: 1 } });
    const lines = await fetch(`${etcd}/v3/watch`, { method: "POST", body, signal: json.signal });
    expect(lines.status).toBe(200);
    const writes = Array.from({ length: 50 }, async () => client.ask("KV/Put", PUT, { ...key("a"), value: utf8("1") }));
    await until("the events arrive", () => events.length, { is: (latest) => latest >= 2 });
    json.abort();
    gone.close();
    expect((await Promise.all(writes)).every(({ header }) => header !== undefined)).toBe(true);
  }
  expect((await call("GET /kv/a")).status).toBe(200);
});

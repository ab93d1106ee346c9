// What is special about gRPC: a unary call passes the pipeline without a `Request`, and has a deadline.
import { afterEach, expect, test } from "bun:test";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import * as M from "../../../src/api/etcd/messages.ts";
import { utf8 } from "../../../src/base/index.ts";
import { PREFACE } from "../../../src/http2/frames.ts";
import * as frames from "../../../src/http2/testing/peer.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { startOtlpReceiver } from "../../e2e/otlp-receiver.ts";
import { until, untilLines, untilLogged } from "../../until.ts";
import { startAgent, stopAgents, temporaryFolder } from "../agent.ts";
import { connect, key, under } from "../etcd-client.ts";

afterEach(stopAgents);

const PUT = [M.PutRequest, M.PutResponse];
const RANGE = [M.RangeRequest, M.RangeResponse];
const TRACE = "0af7651916cd43dd8448eb211c80319c";

const start = async (settings = {}) => startAgent({ "etcd.port": freePorts(1)[0], ...settings });

test("a unary call is authorised, audited, traced, counted and rate-limited", async () => {
  const [file, receiver] = [join(temporaryFolder(), "audit.log"), startOtlpReceiver()];
  const tracing = { "tracing.enabled": true, "tracing.endpoint": receiver.endpoint };
  const agent = await start({ "acl.enabled": true, "audit.file": file, "http.rate_limit": 20, ...tracing });
  const { secret, accessor_id: actor } = (await agent.call("POST /acl/bootstrap")).body;
  const client = connect(agent.etcd, secret);
  const metadata = { traceparent: `00-${TRACE}-b7ad6b7169203331-01`, "x-request-id": "mine" };
  expect(await client.ask("KV/Put", PUT, key("a"), metadata)).toMatchObject({ header: {} });
  expect(await connect(agent.etcd).ask("KV/Range", RANGE, key("a"))).toMatchObject({ code: 3 });
  const { text } = await agent.call("GET /metrics", undefined, { "x-konsul-token": secret });
  expect(text).toContain('konsul_http_requests_total{method="POST",route="/v3/kv/put",status="200"} 1');
  const lines = await untilLines(file, ({ length }) => length === 3);
  expect(lines.map((line) => JSON.parse(line)).slice(1)).toMatchObject([
    { path: "/v3/kv/put", status: 200, keys: ["a"], actor, address: "127.0.0.1", request_id: "mine" },
    { path: "/v3/kv/range", status: 401 },
  ]);
  const burst = await Promise.all(Array.from({ length: 100 }, async () => client.ask("KV/Range", RANGE, key("a"))));
  expect(burst).toContainEqual({ code: 8, message: "etcdserver: too many requests" });
  await until("the span is exported", () =>
    receiver.spans.some(({ name, traceId }) => name === "POST /v3/kv/put" && traceId === TRACE),
  );
  await receiver.stop();
});

test("the deadline ends a call whose client sends no reset, and aborts its work", async () => {
  const client = connect((await start()).etcd);
  const lock = async (lease: bigint, metadata = {}) => {
    await client.ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { ID: lease, TTL: 600 });
    return client.ask("Lock/Lock", [M.LockRequest, M.LockResponse], { name: utf8("l"), lease }, metadata);
  };
  expect(await lock(1n, { "grpc-timeout": "99999999H" })).toMatchObject({ key: utf8("l/1") });
  expect(await lock(2n, { "grpc-timeout": "100m" })).toEqual({ code: 4, message: "context deadline exceeded" });
  await until("only the holder is left", async () => (await client.ask("KV/Range", RANGE, under("l/"))).count, {
    equals: 1,
  });
});

test("a client that floods the port with cancelled calls is disconnected, and others are served", async () => {
  const agent = await start();
  const flood = connectTcp(Number(new URL(agent.etcd).port), "127.0.0.1").on("error", () => undefined);
  flood.resume().write(Buffer.concat([PREFACE, frames.settings()]));
  const call = frames.open(0, "/etcdserverpb.KV/Range", { "content-type": "application/grpc" });
  const pair = Buffer.concat([call, frames.reset(0)]);
  const calls = Buffer.alloc(60_000 * pair.length, pair);
  for (let at = 0, id = 1; at < calls.length; at += pair.length, id += 2) {
    calls.writeUInt32BE(id, at + 5);
    calls.writeUInt32BE(id, at + call.length + 5);
  }
  flood.write(calls);
  // A slow machine takes the resets at a rate that is allowed. Pings are cheap enough to exceed theirs on any.
  flood.write(Buffer.concat(Array.from({ length: 20_000 }, () => frames.ping())));
  expect(await connect(agent.etcd).ask("KV/Put", PUT, key("a"))).toMatchObject({ header: {} });
  await untilLogged(agent, /too many (stream resets|pings)/);
  flood.destroy();
});

test("large responses that wait for the client's window arrive whole, although their buffers are freed", async () => {
  const client = connect((await start()).etcd);
  const values = [1, 2, 3].map((byte) => Buffer.alloc(200_000, byte));
  for (const [at, value] of values.entries()) await client.ask("KV/Put", PUT, { ...key(`k/${at}`), value });
  const ranges = await Promise.all(Array.from({ length: 4 }, async () => client.ask("KV/Range", RANGE, under("k/"))));
  for (const { kvs } of ranges)
    expect(kvs.map(({ value }, at) => values[at].equals(value))).toEqual([true, true, true]);
});

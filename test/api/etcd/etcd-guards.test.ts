// What etcd's port refuses before it has read or decoded a request, and how it tells a caller about the budget.
import { afterEach, expect, test } from "bun:test";
import http2 from "node:http2";
import { connect as connectTcp } from "node:net";
import { gzipSync } from "node:zlib";
import { frame } from "../../../src/api/etcd/body.ts";
import { GRPC_ROUTES } from "../../../src/api/etcd/grpc-routes.ts";
import * as M from "../../../src/api/etcd/messages.ts";
import { METHODS } from "../../../src/api/etcd/methods.ts";
import { encode } from "../../../src/api/etcd/protobuf.ts";
import { STREAMS } from "../../../src/api/etcd/streams.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until, untilLogged } from "../../until.ts";
import { metric, startAgent, startCluster, startMachine, stopAgents } from "../agent.ts";
import { connect, key } from "../etcd-client.ts";

afterEach(stopAgents);

const PUT = [M.PutRequest, M.PutResponse];
const RANGE = [M.RangeRequest, M.RangeResponse];
const HEALTH = [M.HealthCheckRequest, M.HealthCheckResponse];
const MIB = 1024 * 1024;
/** They say nothing about the data, only name their replacement, or depend on the name in the request. */
const FOR_ANYBODY =
  /^Auth\/(Authenticate|AuthStatus|AuthDisable|UserGet|RoleGet)|^(Cluster|Health)\/|^Maintenance\/(?!Hash)/;

const start = async (settings = {}) => startAgent({ "etcd.port": freePorts(1)[0], ...settings });
const compressed = (bytes) => Object.assign(frame(gzipSync(bytes)), { 0: 1 });

/** Sends these bytes, and ends the request only if `isLast`. Resolves with the headers that have the outcome. */
function rawCall(session, name, { bytes = new Uint8Array(), isLast = false, headers = {} } = {}) {
  const stream = session.request(
    { ":method": "POST", ":path": `/etcdserverpb.${name}`, "content-type": "application/grpc", ...headers },
    { endStream: false },
  );
  stream[isLast ? "end" : "write"](bytes);
  return new Promise((resolve) => {
    const look = ({ ":status": status, "grpc-status": code, "grpc-message": text = "" }) =>
      (code !== undefined || status !== 200) && resolve({ status, code: Number(code), message: decodeURI(text) });
    stream.on("response", look).on("trailers", look).on("error", resolve).resume();
  });
}

/** By HTTP/1.1. */
function rawRequest(url, text) {
  const socket = connectTcp(Number(new URL(url).port), "127.0.0.1");
  socket.on("error", () => undefined).write(text);
  const response = new Promise((resolve) => socket.once("data", (bytes) => resolve(String(bytes))));
  return { socket, response };
}

const head = (path, length) => `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${length}\r\n\r\n`;

test("a caller that may do nothing is refused at the headers of every call that needs a permission", async () => {
  const { etcd } = await start({ "acl.enabled": true });
  const session = http2.connect(etcd);
  const guarded = [...METHODS, ...STREAMS].filter(({ name }) => !FOR_ANYBODY.test(name) && name !== "Watch/Watch");
  for (const { name, paths } of guarded) {
    expect([name, await rawCall(session, name)]).toMatchObject([name, { message: "etcdserver: user name is empty" }]);
    expect([name, await rawCall(session, name, { headers: { token: "x" } })]).toMatchObject([name, { code: 16 }]);
    if (paths === undefined) continue;
    const { socket, response } = rawRequest(etcd, head(`/v3/${paths[0]}`, MIB));
    expect(await response).toStartWith("HTTP/1.1 401");
    socket.destroy();
  }
  // Its clients expect the denial in a response. After a hundred, the stream ends.
  const responses = [];
  const watch = connect(etcd).stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], (one) => responses.push(one));
  for (let count = 0; count < 150; count += 1) watch.send({ create_request: key("a") });
  expect(await watch.ended).toMatchObject({ "grpc-status": "3" });
  expect(responses).toHaveLength(100);
  expect(responses[0]).toMatchObject({ canceled: true, cancel_reason: expect.stringContaining("user name is empty") });
});

test("a call that anybody may make has a small message, compressed or not", async () => {
  const session = http2.connect((await start()).etcd);
  for (const { name } of [...METHODS, ...STREAMS].filter((one) => FOR_ANYBODY.test(one.name))) {
    const large = new Uint8Array(GRPC_ROUTES.get(`/etcdserverpb.${name}`).messageBytesMax + 1);
    expect(large.length).toBeLessThan(65_536);
    for (const bytes of [frame(large), compressed(large)]) {
      const outcome = await rawCall(session, name, { bytes, isLast: true, headers: { "grpc-encoding": "gzip" } });
      expect([name, outcome.code]).toEqual([name, 8]);
    }
  }
});

test.each([
  ["the 129th comparison", Buffer.from("0a00".repeat(129), "hex"), "too many operations in txn request"],
  ["the 129th operation", Buffer.from("1200".repeat(129), "hex"), "too many operations in txn request"],
  ["too many unknown fields", Buffer.from("7800".repeat(200_000), "hex"), "request is too large"],
])("decoding stops at %s, before what is malformed", async (_, begin, text) => {
  const bytes = frame(Buffer.concat([begin, Buffer.from("0aff", "hex")]));
  const outcome = await rawCall(http2.connect((await start()).etcd), "KV/Txn", { bytes, isLast: true });
  expect(outcome).toMatchObject({ code: 3, message: `etcdserver: ${text}` });
});

test("only a POST in protobuf is a call, and large headers fail only their own", async () => {
  const agent = await start();
  const session = http2.connect(agent.etcd, { maxSendHeaderBlockLength: MIB });
  const put = async (headers) =>
    rawCall(session, "KV/Put", { bytes: frame(encode(M.PutRequest, key("a"))), isLast: true, headers });
  expect(await put({ ":method": "PUT" })).toMatchObject({ status: 405, code: 13 });
  for (const type of ["application/grpc-web+proto", "application/grpc+json"])
    expect(await put({ "content-type": type })).toMatchObject({ status: 415 });
  expect(await put({ large: "x".repeat(20_000) })).toMatchObject({ status: 431 });
  expect((await agent.call("GET /kv/a")).status).toBe(404);
  expect(await put({ "content-type": "application/grpc+proto" })).toMatchObject({ code: 0 });
});

test("a host name that is not accepted gets the advice, and Status has the quota", async () => {
  const { etcd } = await start({ "limits.max_state_bytes": "64MiB" });
  const status = async (headers) => (await fetch(`${etcd}/v3/maintenance/status`, { method: "POST", headers })).json();
  expect((await status({ host: "etcd.example.internal" })).message).toContain("http_advertise_addr");
  expect((await status({})).dbSizeQuota).toBe(String(64 * MIB));
});

test("stalled uploads give way to a new one, and their callers, the log and the metrics say why", async () => {
  const agent = await start({ "limits.max_buffered_bytes": "4MiB" });
  const session = http2.connect(agent.etcd);
  const bytes = frame(new Uint8Array(MIB)).subarray(0, 900_000);
  const byGrpc = Array.from({ length: 2 }, async () => rawCall(session, "KV/Put", { bytes }));
  const byJson = rawRequest(agent.etcd, head("/v3/kv/put", 2 * MIB) + " ".repeat(MIB));
  const used = async () => metric(agent, 'konsul_budget_used{port="etcd",resource="buffered_bytes"}');
  await until("all are buffered", used, { is: (size) => size >= 3 * MIB });
  const client = connect(agent.etcd);
  const put = async () => client.ask("KV/Put", PUT, { ...key("a"), value: new Uint8Array(1.4 * MIB) });
  expect(await put()).toMatchObject({ header: {} });
  const refusal = await Promise.race([...byGrpc.map(async (one) => (await one).message), byJson.response]);
  expect(refusal).toMatch(/^Nothing was done, because the agent has reached limits.max_buffered_bytes|^HTTP\/1.1 429/);
  await untilLogged(agent, "limits.max_buffered_bytes");
  expect(await metric(agent, 'konsul_budget_rejections_total{port="etcd",limit="buffered_bytes"}')).toBeGreaterThan(0);
  session.destroy();
  byJson.socket.destroy();
  await until("nothing is buffered", used, { equals: 0 });
});

test("a read whose response has no room is refused, and a write gets its response", async () => {
  const agent = await start({ "limits.max_buffered_bytes": "4MiB" });
  const client = connect(agent.etcd);
  const value = new Uint8Array(MIB);
  await client.ask("KV/Put", PUT, { ...key("a"), value });
  const reads = await Promise.all(Array.from({ length: 20 }, async () => client.ask("KV/Range", RANGE, key("a"))));
  expect(new Set(reads.map(({ code, count }) => code ?? count))).toEqual(new Set([1, 14]));
  const { prev_kv } = await client.ask("KV/Put", PUT, { ...key("a"), value, prev_kv: true });
  expect(prev_kv.value).toHaveLength(MIB);
});

test("silent connections give way to a new one", async () => {
  const agent = await start({ "limits.max_connections": 32 });
  const silent = Array.from({ length: 64 }, (_, at) =>
    rawRequest(agent.etcd, at % 2 ? "" : "GET /version HTTP/1.1\r\nHo"),
  );
  const openCount = () => silent.filter(({ socket }) => !socket.destroyed).length;
  await until("half are closed", openCount, { is: (count) => count <= 32 });
  expect(await connect(agent.etcd).ask("KV/Put", PUT, key("a"))).toMatchObject({ header: {} });
});

test("Health/Watch needs no token, works at a client agent, and ends when its agent stops", async () => {
  const { peers } = await startCluster({ "acl.enabled": true }, 1);
  const agent = await startMachine(peers, { "etcd.port": freePorts(1)[0] });
  const statuses = { "": [], other: [] };
  const watches = Object.entries(statuses).map(([service, seen]) => {
    const watch = connect(agent.etcd).stream("Health/Watch", HEALTH, ({ status }) => seen.push(status));
    watch.send({ service });
    watch.end();
    return watch;
  });
  await until("both have their status", () => statuses, { equals: { "": [1], other: [3] } });
  await agent.stop();
  for (const { ended } of watches) expect(await ended).toMatchObject({ "grpc-status": "14" });
});

// What all APIs promise, kept by etcd's: its requests take the same way, also those of gRPC.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { createSystemClock } from "../../../src/agent/system-clock.ts";
import { composeStarting } from "../../../src/agent/compose-http.ts";
import { startEtcdServer } from "../../../src/api/etcd/index.ts";
import { WAITING_FOR_CLUSTER } from "../../../src/api/http/index.ts";
import { Budget, utf8 } from "../../../src/base/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { call, startAgent, startCluster, startMachine, stopAgents, temporaryFolder } from "../agent.ts";
import { connect, key, under } from "../etcd-client.ts";
import { tlsSettings } from "../tls-settings.ts";
import * as M from "../../../src/api/etcd/messages.ts";

afterEach(stopAgents);

const RANGE = [M.RangeRequest, M.RangeResponse];
const PUT = [M.PutRequest, M.PutResponse];

async function start(settings = {}) {
  const [port] = freePorts(1);
  const agent = await startAgent({ "etcd.port": port, ...settings });
  const url = `http://127.0.0.1:${port}`;
  return { agent, url, client: connect(url), as: (token: string) => connect(url, token) };
}

test("both ends of a key: etcd's clients and the other APIs see the same", async () => {
  const { agent, client } = await start();
  const { header } = await client.ask("KV/Put", PUT, { ...key("web/port"), value: utf8("80") });
  const { body } = await agent.call("GET /kv/web/port");
  expect(body).toMatchObject({ value: "80", modify_index: header.revision });
  await agent.call("PUT /v1/kv/web/port", "81");
  const { kvs } = await client.ask("KV/Range", RANGE, key("web/port"));
  expect([Buffer.from(kvs[0].value).toString(), kvs[0].version]).toEqual(["81", 2]);
});

test("rights are those of Konsul's tokens, whose secret is the password", async () => {
  const { agent, client, as } = await start({ "acl.enabled": true, log_level: "info" });
  const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  const rules = [{ resource: "kv", prefix: "a/", capabilities: ["read", "list", "write"] }];
  expect((await agent.call("PUT /acl/policies/a", { rules }, root)).status).toBe(200);
  const { secret } = (await agent.call("POST /acl/tokens", { policies: ["a"] }, root)).body;
  const ask = async (password: string) =>
    client.ask("Auth/Authenticate", [M.AuthenticateRequest, M.AuthenticateResponse], { name: "me", password });
  expect(await ask("wrong")).toMatchObject({ code: 3 });
  const mine = as((await ask(secret)).token);
  expect(await mine.ask("KV/Range", RANGE, under("a/"))).toMatchObject({ count: 0 });
  const denied = { code: 7, message: "etcdserver: permission denied" };
  expect(await mine.ask("KV/Range", RANGE, under("b/"))).toEqual(denied);
  expect(await mine.ask("KV/Range", RANGE, { key: utf8("a/"), range_end: Uint8Array.of(0) })).toEqual(denied);
  expect(await mine.ask("KV/Put", PUT, key("b"))).toEqual(denied);
  expect(await client.ask("KV/Range", RANGE, key("a/b"))).toEqual({
    code: 3,
    message: "etcdserver: user name is empty",
  });
  expect(await as("none").ask("KV/Range", RANGE, key("a/b"))).toMatchObject({ code: 16 });
  expect(agent.log()).toMatch(/Access was denied.*path=\/v3\/kv\/range/);
  expect(agent.log()).not.toContain(secret);
});

test("who ends a lease deletes no key without the right to, also not one that comes right then", async () => {
  const { agent, as } = await start({ "acl.enabled": true });
  const { secret } = (await agent.call("POST /acl/bootstrap")).body;
  const rules = [
    { resource: "session", capabilities: ["write"] },
    { resource: "kv", prefix: "a/", capabilities: ["delete"] },
  ];
  const root = { "x-konsul-token": secret };
  expect((await agent.call("PUT /acl/policies/a", { rules }, root)).status).toBe(200);
  const other = as((await agent.call("POST /acl/tokens", { policies: ["a"] }, root)).body.secret);
  const all = as(secret);
  const outcomes = new Set();
  for (let lease = 1n; lease < 40n; lease += 1n) {
    await all.ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { ID: lease, TTL: 60 });
    await all.ask("KV/Put", PUT, { ...key("a/1"), lease });
    const [ended, written] = await Promise.all([
      other.ask("Lease/LeaseRevoke", [M.LeaseIdMessage, M.OnlyHeader], { ID: lease }),
      Bun.sleep(Number(lease % 4n)).then(async () => all.ask("KV/Put", PUT, { ...key(`b/${lease}`), lease })),
    ]);
    const { count } = await all.ask("KV/Range", RANGE, key(`b/${lease}`));
    outcomes.add([ended.code ?? "ended", written.code ?? "written", count].join(" "));
  }
  // It was there first, and the lease stays; or it came too late.
  for (const outcome of outcomes) expect(["7 written 1", "ended 5 0"]).toContain(outcome);
});

test("a lease tells the names of its keys only to clients that may read them", async () => {
  const { agent, as } = await start({ "acl.enabled": true });
  const { secret } = (await agent.call("POST /acl/bootstrap")).body;
  const rules = [{ resource: "session", capabilities: ["read", "write"] }];
  const root = { "x-konsul-token": secret };
  expect((await agent.call("PUT /acl/policies/s", { rules }, root)).status).toBe(200);
  const other = as((await agent.call("POST /acl/tokens", { policies: ["s"] }, root)).body.secret);
  const all = as(secret);
  await all.ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { ID: 7n, TTL: 60 });
  await all.ask("KV/Put", PUT, { ...key("secret/name"), lease: 7n });
  const tell = [M.LeaseTimeToLiveRequest, M.LeaseTimeToLiveResponse];
  expect(await all.ask("Lease/LeaseTimeToLive", tell, { ID: 7n, keys: true })).toMatchObject({
    keys: [utf8("secret/name")],
  });
  expect(await other.ask("Lease/LeaseTimeToLive", tell, { ID: 7n, keys: true })).toMatchObject({ code: 7 });
  expect(await other.ask("Lease/LeaseTimeToLive", tell, { ID: 7n })).toMatchObject({ grantedTTL: 60, keys: [] });
});

test("a follower answers as the leader does, renewals of leases included", async () => {
  const { followers, leader } = await startCluster({ "etcd.port": 1 });
  const [follower, other] = [followers[0], leader].map(({ etcd }) => connect(etcd));
  const { ID } = await follower.ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { TTL: 100 });
  expect((await follower.ask("KV/Put", PUT, { ...key("a"), lease: ID })).header.revision).toBeGreaterThan(1);
  const answers = [];
  const renewals = follower.stream("Lease/LeaseKeepAlive", [M.LeaseIdMessage, M.LeaseKeepAliveResponse], (one) =>
    answers.push(one),
  );
  for (const id of [ID, 1n]) renewals.send({ ID: id });
  renewals.end();
  expect(await renewals.ended).toMatchObject({ "grpc-status": "0" });
  expect(answers.map(({ TTL }) => TTL)).toEqual([100, 0]);
  const left = await follower.ask("Lease/LeaseTimeToLive", [M.LeaseTimeToLiveRequest, M.LeaseTimeToLiveResponse], {
    ID,
    keys: true,
  });
  expect([left.grantedTTL, left.keys.map((one) => Buffer.from(one).toString())]).toEqual([100, ["a"]]);
  const idsOf = async (client) =>
    (await client.ask("Cluster/MemberList", [M.Empty, M.MemberListResponse], {})).members.map(({ ID: id }) => id);
  expect(await idsOf(follower)).toEqual(await idsOf(other));
});

test("refuses foreign pages and hosts, and what asks too often", async () => {
  const { url } = await start({ "http.rate_limit": 1 });
  const ask = async (headers = {}) => call(url, "POST /v3/kv/range", { key: "YQ==" }, headers);
  expect((await ask({ origin: "https://evil.example" })).status).toBe(403);
  const refused = await until("the limit is reached", ask, { is: ({ status }) => status !== 200 });
  expect([refused.status, refused.body.message]).toEqual([429, "etcdserver: too many requests"]);
});

test("the agent of a machine that is no server answers, too: it hands each call to a server", async () => {
  const { peers, leader } = await startCluster();
  const { etcd } = await startMachine(peers, { "etcd.port": freePorts(1)[0] });
  const client = connect(etcd);
  const events = [];
  const watch = client.stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], (answer) => events.push(answer));
  watch.send({ create_request: key("a") });
  await until("the events arrive", () => events.length, { is: (latest) => latest !== 0 });
  expect(events[0]).toMatchObject({ created: true });
  const { ID } = await client.ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { TTL: 100 });
  const { header } = await client.ask("KV/Put", PUT, { ...key("a"), lease: ID });
  expect((await leader.call("GET /kv/a")).body.modify_index).toBe(header.revision);
  await until("the events arrive", () => events.length, { is: (latest) => latest >= 2 });
  expect(events[1].events[0].kv.mod_revision).toBe(header.revision);
  const renewals = [];
  const kept = client.stream("Lease/LeaseKeepAlive", [M.LeaseIdMessage, M.LeaseKeepAliveResponse], (one) =>
    renewals.push(one),
  );
  kept.send({ ID });
  await until("the lease is renewed", () => renewals.length, { is: (latest) => latest !== 0 });
  expect(renewals[0].TTL).toBe(100);
});

test("keeps what every API promises: request ids, counters, a refusal of what is compressed or too early", async () => {
  const { agent, url } = await start();
  const ask = async (headers = {}, body = { key: "YQ==" }) => call(url, "POST /v3/kv/put", body, headers);
  expect((await ask({ "x-request-id": "mine" })).headers.get("x-request-id")).toBe("mine");
  const { text } = await agent.call("GET /metrics");
  expect(text).toContain('konsul_kv_operations_total{operation="put"} 1');
  expect(text).toContain('konsul_http_requests_total{method="POST",route="/v3/kv/put",status="200"} 1');
  expect((await ask({ "content-encoding": "gzip" })).body).toMatchObject({ code: 3 });
  const config = loadConfig({
    flags: new Map(),
    environment: {},
    file: { name: "settings", text: '{"etcd.port": 1}' },
  });
  const [port] = freePorts(1);
  const clock = createSystemClock();
  const budget = new Budget({ clock, limitOf: () => Infinity }).ports.etcd;
  const server = startEtcdServer(
    composeStarting(() => WAITING_FOR_CLUSTER, config.value),
    { host: "127.0.0.1", port },
    { clock, logger: console, budget },
  );
  expect(await connect(`http://127.0.0.1:${port}`).ask("KV/Range", RANGE, key("a"))).toMatchObject({ code: 14 });
  // On "no leader", Go's client would close its watches permanently.
  const watch = connect(`http://127.0.0.1:${port}`).stream(
    "Watch/Watch",
    [M.WatchRequest, M.WatchResponse],
    () => undefined,
  );
  expect(await watch.ended).toMatchObject({ "grpc-status": "14", "grpc-message": expect.stringMatching(/^Nothing/) });
  await server.stop(true);
});

test("with TLS, one port speaks gRPC and JSON", async () => {
  const folder = temporaryFolder();
  const { etcd } = await startAgent({ "etcd.port": freePorts(1)[0], ...(await tlsSettings(folder)) });
  const ca = readFileSync(join(folder, "konsul-ca.pem"), "utf8");
  const secure = etcd.replace("http:", "https:");
  expect(await connect(secure, "", { ca }).ask("KV/Put", PUT, key("a"))).toMatchObject({ header: {} });
  const answer = await fetch(`${secure}/v3/kv/range`, { method: "POST", body: '{"key":"YQ=="}', tls: { ca } });
  expect(await answer.json()).toMatchObject({ count: "1" });
});

// A server that is behind serves its clients through the leader. `test/life` has real disks.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { apisOf } from "../../src/agent/compose-http.ts";
import { followerHeader } from "../../src/agent/protocol/follower-origin.ts";
import * as M from "../../src/api/etcd/messages.ts";
import { skipsDetour } from "../../src/api/http/endpoint.ts";
import { fromUtf8, utf8 } from "../../src/base/index.ts";
import { loadConfig } from "../../src/config/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { casRegister, checkHistory } from "../linearizability/index.ts";
import { resolverOf } from "../resolver.ts";
import { until } from "../until.ts";
import {
  SOON_MISSED,
  startAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  untilCaughtUp,
} from "./agent.ts";
import { connect, key } from "./etcd-client.ts";
import { hangDisk, heal } from "./hung-log.ts";

const RULES = ["key", "service", "node", "session", "event"].map((kind) => `${kind}_prefix "" { policy = "write" }`);
const RANGE = ["KV/Range", [M.RangeRequest, M.RangeResponse]];
const PUT = ["KV/Put", [M.PutRequest, M.PutResponse]];
const GET_ROUTES = [];
for (const api of apisOf(loadConfig({ flags: new Map(), environment: {} }).value))
  api.addRoutes({
    add: (method, path, endpoint) => method === "GET" && GET_ROUTES.push({ path, endpoint }),
  });
const closers = [];

afterEach(async () => {
  heal();
  for (const close of closers.splice(0)) close();
  await stopAgents();
});

/** The voters, and a further server with settings of its own, whose disk will hang. */
async function start(voterCount = 1, settings = {}) {
  const cluster = await startCluster({ "acl.enabled": true }, voterCount);
  const [peerPort, etcdPort, dnsPort] = freePorts(3);
  const sick = await startAgent({
    ...SOON_MISSED,
    "acl.enabled": true,
    "raft.node_id": "sick",
    "raft.node_name": "sick",
    "raft.non_voter": true,
    "raft.bind_addr": `127.0.0.1:${peerPort}`,
    "raft.join_tokens": ["secret"],
    "raft.join_addresses": cluster.peers,
    "etcd.port": etcdPort,
    "dns.port": dnsPort,
    "dns.domain": "corp",
    "dns.permissions": "all",
    ...settings,
  });
  const admin = async (route, body) => cluster.leader.call(route, body, { "x-konsul-token": cluster.token });
  const policy = (await admin("PUT /v1/acl/policy", { Name: "team", Rules: RULES.join("\n") })).body;
  const createToken = async () => (await admin("PUT /v1/acl/token", { Policies: [{ Name: "team" }] })).body;
  const { SecretID } = await createToken();
  const call = async (route, body, token = SecretID) => sick.call(route, body, { "x-konsul-token": token });
  const register = async (Address) =>
    admin("PUT /v1/catalog/register", { Node: "n", Address, Service: { Service: "web" } });
  await register("127.0.0.7");
  const index = (await admin("PUT /kv/k", "old")).body.modify_index;
  const etcd = connect(sick.etcd, SecretID);
  closers.push(etcd.close);
  const hang = async () => {
    await untilCaughtUp(sick);
    await hangDisk("sick");
    await register("127.0.0.8");
  };
  const untilBehind = async () => until("the server is behind", () => sick.replica().isBehind());
  const resolve = async (name = "web.service.corp") => resolverOf(`127.0.0.1:${dnsPort}`).resolve4(name);
  return { ...cluster, sick, admin, policy, call, createToken, index, etcd, hang, untilBehind, resolve };
}

const untilWaiting = async (agent, count) =>
  until(`${count} queries wait at ${agent.url}`, () => agent.replica().watcherCount, { equals: count });

test("the leader serves each API and DNS, judges the token, and acts for the server that was called", async () => {
  const audit = join(temporaryFolder(), "audit.log");
  const [recursorPort] = freePorts(1);
  await startAgent({ "dns.port": recursorPort, "dns.domain": "outside" });
  const { sick, token, admin, policy, call, createToken, etcd, hang, untilBehind, resolve } = await start(1, {
    "dns.recursors": [`127.0.0.1:${recursorPort}`],
    "audit.enabled": true,
    "audit.file": audit,
  });
  const revoked = await createToken();
  const lock = async () => {
    const { ID } = await etcd.ask("Lease/LeaseGrant", [M.LeaseGrantRequest, M.LeaseGrantResponse], { TTL: 3600 });
    return etcd.ask("Lock/Lock", [M.LockRequest, M.LockResponse], { name: utf8("mutex"), lease: ID });
  };
  const held = await lock();
  const queued = lock();
  await until("the second caller queues", async () => (await admin("GET /v1/kv/mutex?keys")).body.length === 2);
  await hang();
  await admin("PUT /kv/k", "new");
  await admin(`DELETE /v1/acl/token/${revoked.AccessorID}`);
  await admin(`PUT /v1/acl/policy/${policy.ID}`, {
    Name: "team",
    Rules: `${policy.Rules}\nkey "secret" { policy = "deny" }`,
  });
  const created = await createToken();

  // These begin before the server counts as behind.
  const [read, txn, put, denied] = await Promise.all([
    call("GET /v1/kv/k?raw", undefined, created.SecretID),
    call("PUT /v1/txn", [{ KV: { Verb: "get", Key: "k" } }]),
    etcd.ask(...PUT, { ...key("once"), value: utf8("1") }),
    call("PUT /v1/kv/secret", "1"),
  ]);
  expect([read.text, txn.body.Results[0].KV.Value, put.code, denied.status]).toEqual([
    "new",
    btoa("new"),
    undefined,
    403,
  ]);
  await untilBehind();
  expect((await etcd.ask(...RANGE, key("once"))).kvs[0].version).toBe(1);
  expect((await call("GET /kv/k")).headers.get("x-konsul-served-by")).toBe("node-0");
  expect((await call("GET /kv/k?max_stale=1h", undefined, revoked.SecretID)).status).toBe(401);
  await until("DNS has the new address", resolve, { equals: ["127.0.0.8"] });
  await admin("PUT /v1/catalog/register", { Node: "alias", Address: "7f000009.addr.outside" });
  await until("the server's recursor resolves an alias", async () => resolve("alias.node.corp").catch(String), {
    equals: ["127.0.0.9"],
  });
  await etcd.ask("Lock/Unlock", [M.UnlockRequest, M.OnlyHeader], { key: held.key });
  expect(fromUtf8((await queued).key)).toStartWith("mutex/");

  const secrets = etcd.stream("KV/RangeStream", [M.RangeRequest, M.RangeStreamResponse], () => undefined);
  secrets.send(key("secret"));
  expect(await secrets.ended).toMatchObject({ "grpc-status": "7" });

  // A client cannot choose the address and node for which the leader acts.
  const forged = followerHeader({ aclMode: "deny", node: "other", address: "192.0.2.1", waitedMs: 0, shownIndex: 0 });
  const headers = { "x-konsul-token": created.SecretID, [forged[0]]: forged[1] };
  expect((await sick.call("PUT /kv/forged", "1", headers)).status).toBe(200);
  const ofForged = await until("it is audited", () => /.*"forged".*\n/.exec(readFileSync(audit, "utf8")));
  expect(JSON.parse(ofForged[0]).address).toBe("127.0.0.1");
  const own = (await sick.call("PUT /v1/session/create", { NodeChecks: [] }, headers)).body.ID;
  expect((await call(`GET /v1/session/info/${own}`)).body[0].Node).toBe("sick");

  const large = "é".repeat(200_000);
  for (const at of [1, 2, 3]) expect((await call(`PUT /kv/large/${at}`, large)).status).toBe(200);
  expect((await call("GET /v1/kv/large?recurse")).body.map(({ Value }) => Value)).toEqual(
    Array(3).fill(utf8(large).toBase64()),
  );
  const line = await until("the write is audited", () => /.*large\/3.*\n/.exec(readFileSync(audit, "utf8")));
  expect(JSON.parse(line[0])).toMatchObject({ address: "127.0.0.1", keys: ["large/3"], status: 200 });

  await call("PUT /v1/agent/service/register", { Name: "own" });
  expect((await admin("GET /v1/catalog/service/own")).body[0].Node).toBe("sick");
  const session = (await call("PUT /v1/session/create", { NodeChecks: [] })).body.ID;
  expect((await call(`GET /v1/session/info/${session}`)).body[0].Node).toBe("sick");
  await call("PUT /v1/event/fire/deploy?node=sick");
  expect((await call("GET /v1/event/list")).body).toHaveLength(1);
  expect((await call("GET /v1/agent/self", undefined, token)).body.Config.NodeName).toBe("sick");

  const paths = GET_ROUTES.map(({ path }) => path);
  const failing = [];
  for (const path of paths.filter((one) => !/^\/(watch|debug|ui|swagger|v1\/agent\/monitor)/.test(one)))
    if ((await call(`GET ${path.replace(/[:{][^/]+/, "k")}`, undefined, token)).status >= 500) failing.push(path);
  expect(failing).toEqual(["/health", "/health/ready", "/link"]);
});

test("blocking queries wait on while the server falls behind, the leader changes, and the server recovers", async () => {
  const { leader, followers, sick, token, call, index, etcd, hang } = await start(3);
  await untilCaughtUp(sick);
  const blocked = ["/kv/k?", "/v1/kv/k?", "/v1/kv/k?stale&"].map(async (path) =>
    call(`GET ${path}raw&index=${index}&wait=5m`),
  );
  await untilWaiting(sick, 3);
  await hang();
  await untilWaiting(leader, 3);
  await leader.stop();
  const next = await until("there is a new leader", () => followers.find((one) => one.replica().isSettledLeader()));
  await untilWaiting(next, 3);

  const responses = [];
  const watch = etcd.stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], (one) => responses.push(one));
  watch.send({ create_request: key("watched") });
  await until("the watch runs", () => responses.length === 1);
  const events = await fetch(`${sick.url}/watch?key=watched`, { headers: { "x-konsul-token": token } });
  await call("PUT /kv/watched", "1");
  await until("the watch has the event", () => responses[1]?.events.length === 1);

  heal();
  expect((await events.text()).match(/^event: .*/gm)).toEqual(["event: put", "event: end"]);
  expect(await watch.ended).toMatchObject({ "grpc-status": "14" });
  await untilWaiting(sick, 3);
  await untilWaiting(next, 0);
  await call("PUT /v1/kv/k", "new");
  expect((await Promise.all(blocked)).map(({ text }) => text)).toEqual(["new", "new", "new"]);
});

test("reads are linearizable, and stale ones monotonic, before, during and after the detour", async () => {
  const { sick, admin, call, etcd, hang, untilBehind } = await start();
  const [history, stale] = [[], []];
  let [count, isDone] = [0, false];
  const loop = async (step) => until("the test ends", async () => step().then(() => isDone), { everyMs: 40 });
  const record = async (client, input, run) => {
    const called = performance.now();
    const output = await run();
    history.push({ client, key: "k", call: called, return: performance.now(), input, output });
  };
  const writer = (name, send) => async () => {
    const value = String((count += 1));
    await record(name, { kind: "write", value }, async () => ({
      kind: "done",
      ...(await send("PUT /v1/kv/k", value)),
    }));
  };
  const reader = (name, get) => async () =>
    record(name, { kind: "read" }, async () => ({ kind: "read", value: await get() }));
  await writer("first", admin)();
  await untilCaughtUp(sick);
  const loops = [
    writer("leader", admin),
    writer("sick", call),
    reader("native", async () => (await call("GET /kv/k?consistent&raw")).text),
    reader("consul", async () => (await call("GET /v1/kv/k?consistent&raw")).text),
    reader("etcd", async () => fromUtf8((await etcd.ask(...RANGE, key("k"))).kvs?.[0].value ?? utf8("failed"))),
    async () => stale.push((await call("GET /kv/k")).body.modify_index),
  ].map(loop);
  const untilMore = async (end = history.length + 100) => until("more calls have ended", () => history.length > end);
  await hang();
  await untilBehind();
  await untilMore();
  heal();
  await until("the server has caught up", () => !sick.replica().isBehind());
  await untilMore();
  isDone = true;
  await Promise.all(loops);
  expect(history.filter(({ output }) => output.kind === "done" && output.status !== 200)).toEqual([]);
  expect(checkHistory(casRegister, history)).toMatchObject({ verdict: "linearizable" });
  expect(stale).toEqual(stale.filter(Boolean).toSorted((a, b) => a - b));
});

test("if the leader has another default policy, forwarding fails: reads get a true error to retry, writes go on, and DNS until one is acknowledged", async () => {
  const { call, etcd, hang, untilBehind, resolve } = await start(1, {
    "acl.max_stale": "1h",
    "acl.default_policy": "allow",
  });
  await hang();
  await untilBehind();
  const message = expect.stringContaining("does not keep up with the leader");
  expect(await call("GET /kv/k")).toMatchObject({ status: 503, body: { error: "stale", message } });
  for (const path of ["kv/k", "agent/services"])
    expect(await call(`GET /v1/${path}`)).toMatchObject({ status: 500, text: message });
  expect(await etcd.ask(...RANGE, key("k"))).toEqual({ code: 14, message });
  for (const path of ["/kv/k", "/v1/kv/k"]) expect((await call(`GET ${path}?max_stale=1h&raw`)).text).toBe("old");
  expect(await resolve()).toEqual(["127.0.0.7"]);
  expect((await call("PUT /v1/kv/k", "new")).body).toBe(true);
  expect(await resolve().catch(({ code }) => code)).toBe("ESERVFAIL");
});

test("without a leader, no route goes back before what the server has shown, and probes and reports still work", async () => {
  const { leader, peers, sick, token, call, admin, etcd, hang, untilBehind, resolve } = await start(1, {
    "acl.max_stale": "1h",
  });
  const machine = await startMachine(peers, { "raft.node_name": "app-1" });
  await admin("POST /v1/query", { Name: "q", Service: { Service: "web" } });
  await hang();
  await admin("PUT /kv/k", "new");
  await untilBehind();
  expect((await call("GET /kv/k?raw")).text).toBe("new");
  await leader.stop();
  await until("the server is cut off", () => sick.replica().lag.state, { equals: "cut-off" });

  const message = expect.stringContaining("older than one that it has shown");
  expect(await call("GET /kv/k")).toMatchObject({ status: 503, body: { error: "stale", message } });
  expect(await call("PUT /v1/txn?stale", [{ KV: { Verb: "get", Key: "k" } }])).toMatchObject({ status: 500 });
  expect(await etcd.ask(...RANGE, { ...key("k"), serializable: true })).toEqual({ code: 14, message });
  const watch = etcd.stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], () => undefined);
  watch.send({ create_request: key("k") });
  expect(await watch.ended).toMatchObject({ "grpc-status": "14" });
  for (const name of ["web.service.corp", "q.query.corp"])
    expect(await resolve(name).catch(({ code }) => code)).toBe("ESERVFAIL");

  const viaMachine = async (query) => machine.call(`GET /v1/kv/k?raw&${query}`, undefined, { "x-konsul-token": token });
  await until("the client agent uses this server", async () => (await viaMachine("max_stale=1h")).text, {
    equals: "old",
  });
  expect((await viaMachine("stale")).status).toBe(500);

  const served = [];
  for (const { path, endpoint } of GET_ROUTES) {
    const url = new URL(`${sick.url}${path.replace(/[:{][^/]+/, "k")}${path.startsWith("/v1/") ? "?stale" : ""}`);
    if (skipsDetour(endpoint, url) || endpoint.effect === "heartbeat") continue;
    const { text } = await call(`GET ${url.pathname}${url.search}`, undefined, token);
    if (!/older than one that it has shown|^No cluster leader/.test(text)) served.push(path);
  }
  expect(served).toEqual([]);

  for (const path of ["/kv/k?", "/v1/kv/k?", "/v1/kv/k?index=99&wait=1ms&"])
    expect((await call(`GET ${path}max_stale=1h&raw`)).text).toBe("old");
  for (const path of ["/health/live", "/cluster/status", "/v1/status/peers", "/snapshot?stale", "/v1/snapshot?stale"])
    expect([path, (await call(`GET ${path}`, undefined, token)).status]).toEqual([path, 200]);
});

test("a write that the leader takes over because the server lacks a change of the ACLs counts as shown", async () => {
  const { sick, admin, policy, createToken, hang } = await start();
  const { SecretID } = await createToken();
  await hang();
  await admin(`PUT /v1/acl/policy/${policy.ID}`, { Name: "team", Rules: RULES[0] });
  const { body } = await sick.call("PUT /kv/k", "new", { "x-konsul-token": SecretID, "x-konsul-forward": "true" });
  expect(sick.replica().lag.shownIndex).toBeGreaterThanOrEqual(body.modify_index);
});

test("after a graceful stop, a server serves nothing older than it has shown", async () => {
  const { leader, followers } = await startCluster({ data_dir: temporaryFolder() });
  const { modify_index } = (await leader.call("PUT /kv/k", "old")).body;
  await untilCaughtUp(...followers);
  followers[0].replica().lag.noteShown(modify_index + 20);
  await followers[0].stop();
  const again = await followers[0].again();
  await until("the server has caught up with the leader", () => again.replica().hasCaughtUp());
  expect([again.replica().canReadAtOnce(), again.replica().lag.shownIndex]).toEqual([false, modify_index + 20]);
  for (let at = 0; at < 20; at += 1) await leader.call("PUT /kv/k", "new");
  await until("the server serves reads", () => again.replica().canReadAtOnce());
});

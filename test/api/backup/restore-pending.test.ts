// A new cluster that waits for its backup. Its store is a directory that does not exist.
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, spyOn, test } from "bun:test";
import { MemoryGuard } from "../../../src/agent/server/memory-guard.ts";
import { Spool } from "../../../src/storage/index.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { resolverOf } from "../../resolver.ts";
import { until, untilLogged } from "../../until.ts";
import { openAgent, startAgent, stopAgents, temporaryFolder, untilBody, type Settings } from "../agent.ts";
import { ROUTES } from "../leaks/requests.ts";
import { causeOfWait, storeAt, untilBackedUp } from "../shared-store.ts";

afterEach(stopAgents);

/** The only routes that respond meanwhile. None of them may show or change data, except by a restore. */
const SERVED = [
  "GET /",
  "GET /health",
  "GET /health/live",
  "GET /health/ready",
  "GET /metrics",
  "GET /debug",
  "GET /security",
  "GET /cluster/status",
  "GET /cluster/peers",
  "GET /cluster/config",
  "POST /cluster/join",
  "POST /cluster/transfer",
  "DELETE /cluster/leave/:id",
  "POST /leave",
  "PUT /snapshot",
  "POST /backup/skip-restore",
  "PUT /v1/snapshot",
  "GET /v1/status/leader",
  "GET /v1/status/peers",
  "GET /v1/agent/self",
  "GET /v1/agent/members",
  "GET /v1/agent/metrics",
  "GET /v1/agent/monitor",
  "GET /v1/agent/host",
  "GET /v1/agent/version",
  "PUT /v1/agent/join/{address}",
  "PUT /v1/agent/leave",
  "PUT /v1/agent/reload",
  "PUT /v1/agent/token/{kind}",
];

const WAITS = "the cluster waits for its backup";
const ACLS = { "acl.enabled": true, "acl.initial_management_token": "0123456789abcdef0123456789abcdef" };
const ADMIN = { "x-konsul-token": ACLS["acl.initial_management_token"] };

async function openWaiting(more: Settings = {}) {
  const directory = join(temporaryFolder(), "unmounted");
  const backup = { "backup.url": `file://${directory}`, "backup.encrypt": false, "backup.restore_on_bootstrap": true };
  const agent = await openAgent({ ...backup, ...more });
  await untilBody(agent, "GET /health/ready", ({ reason }) => reason?.includes("keeps trying"));
  return { ...agent, directory, backup };
}

async function untilReady(agent) {
  await untilBody(agent, "GET /health/ready", ({ status }) => status === "ready");
}

test.each([
  ["without ACLs", {}],
  ["with ACLs", ACLS],
])("every route of every API is rejected with the cause, except the listed ones: %s", async (_, acls) => {
  const [etcd] = freePorts(1);
  const agent = await openWaiting({ ...acls, "etcd.port": etcd });
  const names = ROUTES.map(({ method, path }) => `${method} ${path}`);
  expect(
    SERVED.filter((name) => !names.includes(name)),
    "Remove these from SERVED in test/api/backup/restore-pending.test.ts",
  ).toEqual([]);
  const answered = [];
  for (const { method, path } of ROUTES.filter((_route, at) => !SERVED.includes(names[at]))) {
    const url = (path.startsWith("/v3/") ? agent.etcd : agent.url) + path.replace(/:\w+|\{\w+\}|\*/, "a");
    for (const query of ["", "?stale", "?consistent", "?index=1"]) {
      const response = await fetch(url + query, { method, headers: ADMIN, body: method === "GET" ? undefined : "{}" });
      const text = await response.text();
      // Consul has no status above 500.
      const isRejected = response.status === (path.startsWith("/v1/") ? 500 : 503);
      if (!isRejected || !text.includes(WAITS) || !text.includes(agent.directory))
        answered.push(`${method} ${path}${query}: ${response.status} ${text.slice(0, 100)}`);
    }
  }
  expect(answered, "If these may respond, add them to SERVED in test/api/backup/restore-pending.test.ts").toEqual([]);
  expect((await agent.call("GET /v1/status/leader")).body).toBe("");
  const health = await agent.call("GET /health", undefined, ADMIN);
  expect([health.status, health.body.checks.restore.status]).toEqual([503, "fail"]);
});

test("DNS and client agents wait, until an empty listing starts the cluster empty", async () => {
  const [dns, port] = freePorts(2);
  const peers = { "raft.join_tokens": ["secret"], "raft.bind_addr": `127.0.0.1:${port}` };
  const agent = await openWaiting({ ...peers, "raft.bootstrap": true, "dns.port": dns });
  const lookUp = async () =>
    resolverOf(`127.0.0.1:${dns}`)
      .resolve4("web.service.consul")
      .catch(({ code }) => code);
  await until("DNS fails", lookUp, { is: (code) => /SERVFAIL/.test(code) });
  const client = await openAgent({
    client: true,
    "raft.node_name": "app-1",
    "raft.join_tokens": ["secret"],
    "raft.join_addresses": [peers["raft.bind_addr"]],
  });
  await untilLogged(client, WAITS);
  await untilLogged(agent, new RegExp(`waits for its backup, and serves no data.*${agent.directory}`));

  mkdirSync(agent.directory);
  await untilReady(client);
  await untilLogged(agent, "The backup store is empty");
  expect((await agent.call("GET /kv/a")).status).toBe(404);
  await until("DNS knows that there is no such service", lookUp, { is: (code) => /NOTFOUND/.test(code) });
});

test("a server that has not applied the first entries does not serve its empty state", async () => {
  const [first, second] = freePorts(2).map((port) => `127.0.0.1:${port}`);
  const peers = { "raft.join_tokens": ["secret"], "raft.join_addresses": [first] };
  const leader = await openWaiting({ ...peers, "raft.bootstrap": true, "raft.bind_addr": first });
  const follower = await openAgent({ ...peers, ...leader.backup, "raft.bind_addr": second });
  const statuses = new Set();
  const ask = async () => {
    const responses = await Promise.all([follower.call("GET /kv/a"), follower.call("PUT /kv/a", "1")]);
    for (const { status } of responses) statuses.add(status);
    return responses[0].body;
  };
  await until("the follower knows the cause", ask, { is: ({ message }) => message.includes(leader.directory) });
  expect([...statuses]).toEqual([503]);
});

test("with ACLs everybody sees the cause, and only the configured token ends the wait", async () => {
  const agent = await openWaiting({ ...ACLS, "acl.initial_policies": true });
  for (const headers of [{}, { "x-konsul-token": "a token of the lost cluster" }])
    for (const request of ["GET /cluster/status", "POST /backup/skip-restore", "PUT /snapshot"]) {
      const { status, body } = await agent.call(request, undefined, headers);
      expect([request, status, body.error]).toEqual([request, 503, "restore_pending"]);
      expect(body.message).toContain(agent.directory);
    }
  expect((await agent.call("GET /cluster/status", undefined, ADMIN)).body).toMatchObject({
    state: "unavailable",
    restore_pending: expect.stringContaining(agent.directory),
  });
  expect(agent.log()).not.toContain("Created the ACL bootstrap token");

  expect((await agent.call("POST /backup/skip-restore", undefined, ADMIN)).status).toBe(200);
  await untilReady(agent);
  expect((await agent.call("GET /acl/policies/operator", undefined, ADMIN)).status).toBe(200);
  expect((await agent.call("PUT /register", { name: "web", address: "10.0.0.1", port: 80 }, ADMIN)).status).toBe(200);
  expect((await agent.call("POST /backup/skip-restore", undefined, ADMIN)).status).toBe(409);
  expect((await agent.call("GET /services/web", undefined, ADMIN)).status).toBe(200);
});

test("a backup file ends the wait, and the history does not show the empty state before it", async () => {
  const source = await startAgent();
  const { modify_index: index } = (await source.call("PUT /kv/a", "1")).body;
  const file = await (await fetch(`${source.url}/snapshot`)).bytes();
  const agent = await openWaiting();
  const waitingAt = new Date().toISOString();
  // The time of an entry may be a second behind the clock.
  await Bun.sleep(1100);
  const restored = (await agent.call("PUT /snapshot", file)).body;
  await untilReady(agent);
  await agent.call("PUT /kv/a", "2");
  for (const at of [index, waitingAt])
    expect((await agent.call(`GET /kv/a?at=${at}`)).body).toMatchObject({ error: "forgotten" });
  expect((await agent.call(`GET /kv/a?raw&at=${restored.modify_index}`)).text).toBe("1");
});

test("the setting does nothing to a cluster that exists", async () => {
  const dataDir = temporaryFolder();
  const before = await startAgent({ data_dir: dataDir });
  await before.call("PUT /kv/a", "1");
  await before.stop();
  const backup = { "backup.url": `file://${dataDir}-unmounted`, "backup.encrypt": false };
  const after = await startAgent({ data_dir: dataDir, ...backup, "backup.restore_on_bootstrap": true });
  expect((await after.call("GET /kv/a?raw")).text).toBe("1");
});

test("a server that ran unconfigured and has stored nothing restores, once", async () => {
  const store = storeAt();
  const lost = await startAgent(store.settings);
  await lost.call("PUT /kv/a", "1");
  await untilBackedUp(lost);
  await lost.stop();
  const dataDir = temporaryFolder();
  await (await startAgent({ data_dir: dataDir })).stop();
  const unmounted = { "backup.url": `file://${dataDir}-unmounted` };
  const waiting = await openAgent({ data_dir: dataDir, ...store.settings, ...unmounted });
  expect(await causeOfWait(waiting)).toContain("keeps trying");
  await waiting.stop();
  const restored = await startAgent({ data_dir: dataDir, ...store.settings });
  expect((await restored.call("GET /kv/a?raw")).text).toBe("1");
  expect(readdirSync(dataDir).filter((name) => name.startsWith("raft.unused-"))).toHaveLength(1);
});

/** A server whose restore has staged all but the end of a backup with 30 keys. */
async function openStaging() {
  const store = storeAt();
  const lost = await startAgent(store.settings);
  for (let at = 0; at < 30; at++) await lost.call(`PUT /v1/kv/k${at}`, randomBytes(400_000));
  await untilBackedUp(lost);
  await lost.stop();
  const [staged, resumed] = [Promise.withResolvers(), Promise.withResolvers()];
  const read = spyOn(Spool.prototype, "read").mockImplementation(async function* () {
    read.mockRestore();
    const parts = await Array.fromAsync(this.read());
    yield* parts.slice(0, -1);
    staged.resolve();
    await resumed.promise;
    yield parts.at(-1);
  });
  const settings = { data_dir: temporaryFolder(), ...store.settings };
  const agent = await openAgent(settings);
  await staged.promise;
  return { agent, settings, resume: resumed.resolve };
}

test("a leader begins again over the rows that were staged in an earlier term", async () => {
  const { agent, settings, resume } = await openStaging();
  await agent.stop();
  resume();
  expect((await (await startAgent(settings)).call("GET /v1/kv/?keys")).body).toHaveLength(30);
});

test("a restore is abandoned if its staged rows fill the memory, and succeeds once there is room", async () => {
  const { agent, resume } = await openStaging();
  const real = Object.getOwnPropertyDescriptor(MemoryGuard.prototype, "isNearlyFull");
  Object.defineProperty(MemoryGuard.prototype, "isNearlyFull", { get: () => true, configurable: true });
  resume();
  const cause = causeOfWait(agent).finally(() => Object.defineProperty(MemoryGuard.prototype, "isNearlyFull", real));
  expect(await cause).toContain("too little memory");
  await untilReady(agent);
  expect((await agent.call("GET /v1/kv/?keys")).body).toHaveLength(30);
});

test.each([
  ["acl.initial_management_token_hash", `sha256:${"0".repeat(64)}`, "matches acl.initial_management_token_hash,"],
  ["acl.initial_management_token", ADMIN["x-konsul-token"], "matches acl.initial_management_token,"],
  ["acl.default_policy", "deny", "set acl.initial_management_token_hash"],
])("a token that cannot end the wait is told which one can: %s", async (setting, value, words) => {
  const agent = await openWaiting({ "acl.enabled": true, [setting]: value });
  const headers = { "x-konsul-token": "a token of the lost cluster" };
  for (const request of ["POST /backup/skip-restore", "PUT /snapshot", "PUT /snapshot?check", "PUT /v1/snapshot"])
    expect((await agent.call(request, undefined, headers)).text).toContain(words);
  expect((await agent.call("GET /kv/a", undefined, headers)).text).not.toContain(words);
});

// The bootstrap token and the policies that the configuration gives to a new cluster.
import { afterEach, expect, test } from "bun:test";
import { hashSecret, initialTokenHashOf } from "../../../src/app/index.ts";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";
import { openAgent, startAgent, startMachine, stopAgents, temporaryFolder, type TestAgent } from "../agent.ts";

afterEach(stopAgents);

const SECRET = "0b9c2f64-5f0e-4a55-9d3c-7f6a1c8e2b41";
const ROOT = { "x-konsul-token": SECRET };
const HASHED = { "acl.enabled": true, "acl.initial_management_token_hash": initialTokenHashOf(SECRET) };
const WITH_POLICIES = { ...HASHED, "acl.initial_policies": true };
const ALL = ["backup", "daily-work", "monitoring", "operator", "read-only"];

async function policyNames(agent: TestAgent) {
  const { body } = await agent.call("GET /acl/policies?consistent", undefined, ROOT);
  return body.policies.map(({ name }) => name).toSorted();
}

async function untilReady(agent: TestAgent) {
  await until("the agent is ready", async () => (await agent.call("GET /health/ready")).status, { equals: 200 });
}

/** Calls both APIs' bootstrap without a pause, until each has said that it is too late. */
async function race(agent: TestAgent) {
  const attempts = [
    ["POST /acl/bootstrap", 409],
    ["PUT /v1/acl/bootstrap", 403],
  ] as const;
  await Promise.all(
    attempts.map(async ([request, rejected]) => {
      const status = await until(request, async () => (await agent.call(request)).status, { is: (one) => one < 500 });
      expect([request, status]).toEqual([request, rejected]);
    }),
  );
}

function serverSettings(peers: readonly string[], at: number) {
  return {
    "raft.node_id": `node-${at}`,
    "raft.bind_addr": peers[at],
    "raft.join_tokens": ["secret"],
    "raft.heartbeat_timeout": "10s",
    "raft.election_timeout": "10s",
    "raft.leader_lease_timeout": "10s",
    "dns.port": 0,
    ...(at === 0 ? { "raft.bootstrap": true } : { "raft.join_addresses": peers.slice(0, 1) }),
  };
}

test("the hash is that of sha256sum", () => {
  expect(initialTokenHashOf("abc")).toBe("sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
});

test.each(["token", "token_file", "token_hash"])("with %s, no client's bootstrap comes first", async (kind) => {
  const file = join(temporaryFolder(), "token");
  writeFileSync(file, SECRET, { mode: 0o600 });
  const value = { token: SECRET, token_file: file, token_hash: `sha256:${hashSecret(SECRET).toUpperCase()}` }[kind];
  const agent = await openAgent({ "acl.enabled": true, [`acl.initial_management_${kind}`]: value });
  await race(agent);
  expect((await agent.call("GET /acl/tokens", undefined, ROOT)).body.tokens).toHaveLength(1);
});

test("an old reset file does not let a bootstrap win against the configured token", async () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "acl-bootstrap-reset"), "987654");
  await race(await openAgent({ ...HASHED, data_dir: folder }));
});

test("a server is ready only once the token exists", async () => {
  const agent = await openAgent({ ...HASHED, log_level: "info" });
  await untilReady(agent);
  expect(agent.log()).toContain("Created the ACL bootstrap token from acl.initial_management_token_hash");
});

test("a new cluster has one token and its policies at every agent, whichever of them a client races", async () => {
  const peers = freePorts(3).map((port) => `127.0.0.1:${port}`);
  const expecting = { "raft.bootstrap": false, "raft.bootstrap_expect": 3, "raft.join_addresses": peers };
  const servers = await Promise.all(
    peers.map(async (_, at) => openAgent({ ...serverSettings(peers, at), ...expecting, ...WITH_POLICIES })),
  );
  const client = await openAgent({ client: true, "raft.join_addresses": peers, "raft.join_tokens": ["secret"] });
  await Promise.all(
    [...servers, client].flatMap((agent) => [
      race(agent),
      untilReady(agent).then(async () => expect(await policyNames(agent)).toEqual(ALL)),
    ]),
  );
  expect((await client.call("GET /acl/tokens", undefined, ROOT)).body.tokens).toHaveLength(1);
});

test("a follower creates the token while the leader lacks the setting, so a rolling restart gets on", async () => {
  const peers = freePorts(2).map((port) => `127.0.0.1:${port}`);
  await startAgent(serverSettings(peers, 0));
  const follower = await openAgent({ ...serverSettings(peers, 1), "raft.non_voter": true, ...WITH_POLICIES });
  await race(follower);
  await untilReady(follower);
  expect(await policyNames(follower)).toEqual(ALL);
});

test("the restore of a backup without ACLs brings the token back, and no client's", async () => {
  const backup = await (await fetch(`${(await startAgent()).url}/snapshot`)).bytes();
  const agent = await startAgent(WITH_POLICIES);
  expect((await agent.call("PUT /snapshot", backup, ROOT)).status).toBe(200);
  await race(agent);
  expect(await policyNames(agent)).toEqual(ALL);
});

test("Consul's API serves a token whose secret is not stored, and the hash is no token", async () => {
  const peers = freePorts(1).map((port) => `127.0.0.1:${port}`);
  const server = await startAgent({ ...serverSettings(peers, 0), ...HASHED });
  for (const { call } of [server, await startMachine(peers)]) {
    const own = (await call("GET /v1/acl/token/self", undefined, ROOT)).body;
    expect(own).toMatchObject({ SecretID: SECRET, Policies: [{ Name: "global-management" }] });
    const path = `/v1/acl/token/${own.AccessorID}`;
    expect((await call(`GET ${path}`, undefined, ROOT)).body.SecretID).toBe("<hidden>");
    expect((await call(`PUT ${path}`, { ...own, Description: "root" }, ROOT)).status).toBe(200);
    expect((await call(`PUT ${path}/clone`, {}, ROOT)).status).toBe(200);
    for (const token of [hashSecret(SECRET), initialTokenHashOf(SECRET)])
      expect((await call("GET /acl/tokens", undefined, { "x-konsul-token": token })).status).toBe(401);
  }
  expect(await (await fetch(`${server.url}/snapshot`, { headers: ROOT })).text()).not.toContain(SECRET);
  expect(await policyNames(server)).toEqual([]);
});

test("the bootstrap can be reset, and what an operator deleted or changed stays so after a restart", async () => {
  const folder = temporaryFolder();
  const agent = await startAgent({ ...WITH_POLICIES, data_dir: folder });
  const first = (await agent.call("GET /acl/tokens/self", undefined, ROOT)).body.accessor_id;
  const rules = [{ resource: "kv", prefix: "a/", capabilities: ["read"] }];
  expect((await agent.call("DELETE /acl/policies/backup", undefined, ROOT)).status).toBe(200);
  expect((await agent.call("PUT /acl/policies/read-only", { rules }, ROOT)).status).toBe(200);
  const { reset_index: index } = (await agent.call("POST /acl/bootstrap")).body;
  writeFileSync(join(folder, "acl-bootstrap-reset"), String(index));
  const second = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  expect((await agent.call(`DELETE /acl/tokens/${first}`, undefined, second)).status).toBe(200);
  await agent.stop();

  const again = await agent.again();
  await until("the setting is named", () => again.log().includes("acl.initial_management_token_hash has no effect"));
  expect((await again.call("GET /acl/tokens", undefined, ROOT)).status).toBe(401);
  expect((await again.call("GET /acl/policies/backup", undefined, second)).status).toBe(404);
  expect((await again.call("GET /acl/policies/read-only", undefined, second)).body.rules).toEqual(rules);
});

test("each initial policy permits its job and no more", async () => {
  const { call } = await startAgent(WITH_POLICIES);
  const reads = ["/kv/", "/services/", "/health/checks", "/sessions"].map((path) => `GET ${path}`);
  const cluster = ["/metrics", "/cluster/status", "/cluster/backups", "/machines"].map((path) => `GET ${path}`);
  const writes = ["PUT /kv/a", "DELETE /kv/a", "DELETE /deregister/a", "DELETE /sessions/a"];
  const permitted = {
    "read-only": [...reads, ...cluster],
    "daily-work": [...reads, ...cluster, ...writes],
    operator: [...reads, ...cluster, ...writes, "POST /cluster/snapshot", "GET /snapshot"],
    monitoring: cluster,
    backup: ["GET /snapshot"],
  };
  for (const [name, requests] of Object.entries(permitted)) {
    const own = { "x-konsul-token": (await call("POST /acl/tokens", { policies: [name] }, ROOT)).body.secret };
    const allowed: string[] = [];
    for (const request of [...permitted.operator, "GET /acl/tokens"])
      if ((await call(request, undefined, own)).status !== 403) allowed.push(request);
    expect([name, allowed]).toEqual([name, requests]);
  }
});

test.each([
  [{ ...HASHED, "acl.initial_management_token": SECRET }, "conflicts with acl.initial_management_token:"],
  [{ ...HASHED, "acl.initial_management_token_file": "token" }, "conflicts with acl.initial_management_token_file"],
  [{ "acl.initial_management_token_hash": SECRET }, String.raw`64 hex digits: current value is \"(secret)`],
  [{ "acl.initial_management_token_hash": initialTokenHashOf("") }, "the hash of an empty secret"],
  [{ "acl.enabled": true, "acl.initial_policies": true }, "needs the bootstrap token"],
])("%j is rejected", async (settings, message) => {
  expect(await openAgent(settings).catch(String)).toContain(message);
});

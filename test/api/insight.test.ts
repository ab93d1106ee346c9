// The server's summaries for people: the state of the cluster in one sentence, open problems, and their beginnings.
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, stopAgents } from "./agent.ts";
import { konsul } from "../cli/command.ts";

afterEach(stopAgents);

/** A server does not know the times of events during its own start. */
async function startWatching(settings = {}) {
  const agent = await startAgent(settings);
  await until("the time of day is recorded", async () => (await agent.call("GET /cluster/times")).body.times.length, {
    is: (count) => count !== 0,
  });
  return agent;
}

test("a service that fails is in the list, with its reason, until it passes again", async () => {
  const agent = await startAgent({ "checks.allow": ["127.0.0.0/8"] });
  expect((await agent.call("GET /cluster/attention")).body).toMatchObject({ verdict: { level: "ok" }, items: [] });
  await agent.call("PUT /v1/agent/service/register", {
    Name: "web",
    Check: { TTL: "1h", Name: "alive", Status: "passing" },
  });
  await agent.call("PUT /v1/agent/check/fail/service:web?note=disk%20is%20full");
  const { body } = await agent.call("GET /cluster/attention");
  expect(body.items).toMatchObject([
    {
      kind: "service",
      level: "critical",
      subject: { service: "web" },
      title: "web is down: its instance is critical",
      text: "alive: disk is full.",
    },
  ]);
  const { out } = await konsul(["cluster", "status"], { url: agent.url });
  expect(out.split("\n").slice(0, 2)).toEqual([
    expect.stringContaining("web is down: its instance is critical. alive: disk is full."),
    expect.stringMatching(/^healthy: 1 voter/),
  ]);
  expect(body.verdict).toMatchObject({ level: "critical", title: "web is down", short: "1 down" });
  await agent.call("PUT /v1/agent/check/pass/service:web");
  expect((await agent.call("GET /cluster/attention")).body.items).toEqual([]);
});

test("changes of keys, locks and services are told newest first, and from one on", async () => {
  const agent = await startWatching();
  const ask = async (query = "") => (await agent.call(`GET /changes${query}`)).body;
  const told = ({ changes }) => changes.map(({ kind, name, text }) => [kind, name, text]);
  await agent.call("PUT /kv/a", "one\n  two");
  await agent.call("PUT /kv/b", new Uint8Array([255]));
  const first = await ask("?filter=A");
  expect(told(first)).toEqual([["set", "a", "one two"]]);
  expect(Math.abs(Date.parse(first.changes[0].time) - Date.now())).toBeLessThan(3_600_000);
  const { id } = (await agent.call("POST /sessions", { ttl: "1h" })).body;
  await agent.call(`PUT /kv/a?acquire=${id}`, "mine");
  await agent.call("PUT /kv/a", "still mine");
  await agent.call(`PUT /kv/a?release=${id}`, "free");
  await agent.call("PUT /kv/a", "free again");
  await agent.call("DELETE /kv/b");
  await agent.call("PUT /register", { name: "web", id: "web-1", address: "127.10.0.1", port: 80 });
  await agent.call("PUT /health/check/service:web:web-1", { status: "critical", output: "no disk\nline 2" });
  await agent.call("DELETE /deregister/web?id=web-1");
  const since = await ask(`?after=${(await ask("?filter=b&limit=1000")).changes.at(-1).id}`);
  expect(since.is_complete).toBe(true);
  expect(told(since)).toEqual([
    ["deregister", "web/web-1", null],
    ["critical", "web/web-1", "no disk"],
    ["register", "web/web-1", "127.10.0.1:80"],
    ["delete", "b", null],
    ["set", "a", "free again"],
    ["unlock", "a", "free"],
    ["set", "a", "still mine"],
    ["lock", "a", "mine"],
  ]);
  expect(await ask(`?after=${since.changes[0].id}`)).toEqual({ changes: [], is_complete: true });
  expect(await ask(`?after=${since.changes[7].id}&limit=2`)).toEqual({
    changes: since.changes.slice(0, 2),
    is_complete: false,
  });
  expect((await agent.call("GET /changes?after=x")).status).toBe(400);
});

test("whoever goes on behind the newest change misses none, also after a day of many changes", async () => {
  const agent = await startAgent();
  const names = Array.from({ length: 300 }, (_, at) => `s${at}`);
  await Promise.all(names.map(async (name) => agent.call("PUT /register", { name, address: "127.10.0.1", port: 80 })));
  const heard = [];
  let [{ id }] = (await agent.call("GET /changes?limit=1")).body.changes;
  for (const name of names.slice(0, 5)) {
    await agent.call(`PUT /health/check/service:${name}:${name}`, { status: "critical" });
    await agent.call("PUT /kv/a", name);
    const { changes } = (await agent.call(`GET /changes?after=${id}`)).body;
    heard.push(...changes.toReversed().map((change) => change.name));
    ({ id } = changes[0]);
  }
  expect(heard).toEqual(names.slice(0, 5).flatMap((name) => [name, "a"]));
});

test("a service shows why it does not pass, since when, and the latest events of its instances", async () => {
  const agent = await startWatching();
  for (const id of ["web-1", "web-2"])
    await agent.call("PUT /register", { name: "web", id, address: "127.10.0.1", port: 80 });
  await agent.call("PUT /register", { name: "mail", address: "127.10.0.2", port: 25 });
  await agent.call("PUT /health/check/service:web:web-1", { status: "warning", output: "slow" });
  await agent.call("PUT /health/check/service:web:web-1", { status: "critical", output: "no disk\nline 2" });
  const web = await until(
    "the outage has a start",
    async () => {
      const { services } = (await agent.call("GET /services/?detail")).body;
      expect(services[0]).toMatchObject({ name: "mail", status: "passing", since: null, output: "" });
      return services[1];
    },
    { is: ({ since }) => since !== null },
  );
  expect(web).toMatchObject({ name: "web", passing: 1, status: "critical", output: "no disk" });
  expect(web.day.at(-1)).toEqual(["critical", Date.parse(web.since), null]);
  const read = async () => (await agent.call("GET /services/web?detail")).body;
  const { instances, events } = await read();
  expect(instances).toMatchObject([
    { id: "web-1", status: "critical", since: events[0].time },
    { id: "web-2", status: "passing", since: expect.any(String), day: [["passing", expect.any(Number), null]] },
  ]);
  expect(instances[0].day.map(([kind]) => kind)).toEqual(["passing", "warning", "critical"]);
  expect(events).toMatchObject([
    { instance: "web-1", from: "warning", to: "critical", output: "no disk" },
    { instance: "web-1", from: "passing", to: "warning", output: "slow" },
  ]);
  const maintain = async (query) => (await agent.call(`PUT /services/web/maintenance?${query}`)).status;
  expect(await maintain("id=web-1&enable=true&reason=new%20disk")).toBe(200);
  expect((await read()).events[0]).toMatchObject({ from: "critical", to: "maintenance", output: "new disk" });
  expect((await read()).instances[0].status).toBe("maintenance");
  const { checks } = (await agent.call("GET /services/web")).body.instances[0];
  const out = { status: "critical", output: "in maintenance: new disk" };
  expect(checks.at(-1)).toEqual({
    ...out,
    id: expect.any(String),
    name: expect.any(String),
    service: "web",
    instance: "web-1",
  });
  expect((await agent.call("GET /cluster/attention")).body.items).toEqual([]);
  expect(await maintain("id=web-1&enable=false")).toBe(200);
  expect((await read()).events[0]).toMatchObject({ from: "maintenance", to: "critical" });
  expect([await maintain("id=web-3&enable=true"), await maintain("id=web-1")]).toEqual([404, 400]);
  // Programs that do not ask for details get the former answer.
  expect((await agent.call("GET /services/web")).body.instances[0]).toMatchObject({ status: "critical" });
  expect((await agent.call("GET /services/")).body.services[1]).toEqual({
    name: "web",
    instances: 2,
    passing: 1,
    tags: [],
  });
});

test("a backup can be compared with the present state, and nothing changes", async () => {
  const agent = await startAgent();
  for (const key of ["same", "other", "lost"]) await agent.call(`PUT /kv/${key}`, "1");
  await agent.call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 });
  const backup = new Uint8Array(await (await fetch(`${agent.url}/snapshot`)).arrayBuffer());
  await agent.call("DELETE /kv/lost");
  await agent.call("PUT /kv/other", "2");
  for (const key of ["new", "newer", "same/not"]) await agent.call(`PUT /kv/${key}`, "1");
  await agent.call("POST /sessions", { ttl: "1h" });
  const index = (await agent.call("GET /kv/new")).headers.get("x-konsul-index");
  const { status, body } = await agent.call("PUT /snapshot?check", backup);
  expect([status, body]).toEqual([
    200,
    {
      taken_at: expect.any(String),
      index: expect.any(Number),
      cluster_id: expect.any(String),
      version: expect.any(String),
      before: { keys: 5, services: 1, tokens: 0, policies: 0, sessions: 1 },
      after: { keys: 3, services: 1, tokens: 0, policies: 0, sessions: 0 },
      returning: 2,
      left_out: expect.any(Object),
      vanishing: 3,
      token_stays: true,
      foreign: false,
      revived_tokens: { count: 0, tokens: [] },
      lost_tokens: { count: 0, tokens: [] },
      changed_policies: { count: 0, names: [] },
      changed_roles: { count: 0, names: [] },
      changed_tokens: { count: 0, names: [] },
      changed_auth_methods: { count: 0, names: [] },
      changed_binding_rules: { count: 0, names: [] },
      changed_autopilot: { count: 0, names: [] },
      affected_services: { count: 0, names: [] },
      repeatable_jobs: { count: 0, names: [] },
    },
  ]);
  const middle = backup.length >> 1;
  const damaged = await agent.call("PUT /snapshot?check", backup.with(middle, (backup[middle] ?? 0) ^ 1));
  expect(damaged).toMatchObject({ status: 400, body: { error: "bad_request" } });
  expect((await agent.call("GET /kv/new")).headers.get("x-konsul-index")).toBe(index);
  await agent.call("PUT /snapshot", backup);
  expect((await agent.call("PUT /snapshot?check", backup)).body).toMatchObject({ returning: 0, vanishing: 0 });
});

test("the state of the cluster tells which kind of data has changed, and no other", async () => {
  const node = await startAgent();
  const changed = async () => (await node.call("GET /cluster/attention")).body.changed;
  const first = await changed();
  await node.call("PUT /kv/a", "1");
  const { kv, services } = await changed();
  expect(kv).toBeGreaterThan(first.kv);
  expect(services).toBe(first.services);
  await node.call("PUT /register", { name: "web", address: "127.10.0.1", port: 80 });
  const last = await changed();
  expect([last.kv, last.services > services]).toEqual([kv, true]);
  await node.call("DELETE /kv/a");
  expect((await changed()).kv).toBeGreaterThan(kv);
});

test("an index has a time", async () => {
  const agent = await startAgent();
  const { body } = await agent.call("PUT /kv/a", "1");
  const times = await until(
    "the time of day is recorded",
    async () => (await agent.call(`GET /cluster/times?after=${body.modify_index - 1}`)).body.times,
    { is: ({ length }) => length > 0 },
  );
  expect(times[0][0]).toBeGreaterThanOrEqual(body.modify_index);
  expect(Math.abs(Date.now() - times[0][1])).toBeLessThan(3_600_000);
});

test("a token sees only the data that it may read", async () => {
  const agent = await startWatching({ "acl.enabled": true });
  const { secret } = (await agent.call("POST /acl/bootstrap")).body;
  const root = { "x-konsul-token": secret };
  await agent.call("PUT /v1/agent/service/register", { Name: "web", Check: { TTL: "1h", Status: "critical" } }, root);
  expect((await agent.call("GET /cluster/attention", undefined, root)).body.items).toHaveLength(1);
  await agent.call("PUT /kv/a", "1", root);
  await agent.call("PUT /kv/b", "1", root);
  const rules = [{ resource: "kv", prefix: "b", capabilities: ["read"] }];
  await agent.call("PUT /acl/policies/b", { rules }, root);
  const own = { "x-konsul-token": (await agent.call("POST /acl/tokens", { policies: ["b"] }, root)).body.secret };
  const names = async (headers) =>
    (await agent.call("GET /changes", undefined, headers)).body.changes.map(({ name }) => name);
  expect(await names(root)).toEqual(["b", "a", "web"]);
  expect(await names(own)).toEqual(["b"]);
  const seen = (await agent.call("GET /cluster/attention", undefined, own)).body;
  expect(seen).toMatchObject({ verdict: { level: "ok" }, items: [] });
  // From this answer a page without a token learns that it needs one.
  for (const path of ["/cluster/attention", "/changes"]) expect((await agent.call(`GET ${path}`)).status).toBe(401);
});

test("a token learns which rule allows or denies it something", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  const rule = (pattern, capabilities) => ({ resource: "kv", prefix: pattern, capabilities });
  await agent.call(
    "PUT /acl/policies/web",
    { rules: [rule("web/", ["read", "write"]), rule("web/secret", ["deny"])] },
    root,
  );
  const made = (await agent.call("POST /acl/tokens", { policies: ["web"] }, root)).body;
  const ask = async (name, headers) =>
    (await agent.call(`GET /acl/may?resource=kv&name=${name}`, undefined, headers)).body;
  const own = { "x-konsul-token": made.secret };
  expect((await ask("web/port", own)).may).toMatchObject({
    write: { allowed: true, policy: "web", rule: 'kv prefix "web/"' },
    delete: { allowed: false, policy: null, rule: null },
  });
  expect((await ask("web/secret/key", own)).may.read).toEqual({
    allowed: false,
    policy: "web",
    rule: 'kv prefix "web/secret"',
  });
  expect((await ask(`web/port&accessor=${made.accessor_id}`, root)).may.read.allowed).toBe(true);
  expect((await agent.call("GET /acl/may?accessor=someone", undefined, own)).status).toBe(403);
});

test("a backup is remembered with its time and size", async () => {
  const agent = await startAgent();
  const size = (await (await fetch(`${agent.url}/snapshot`)).arrayBuffer()).byteLength;
  expect((await agent.call("GET /cluster/backups")).body.backups).toMatchObject([
    { size_bytes: size, token: "anybody" },
  ]);
});

test("a token for backups takes one, and can do nothing else", async () => {
  const agent = await startAgent({ "acl.enabled": true });
  const root = { "x-konsul-token": (await agent.call("POST /acl/bootstrap")).body.secret };
  await agent.call(
    "PUT /acl/policies/nightly",
    { rules: [{ resource: "cluster", prefix: "", capabilities: ["backup"] }] },
    root,
  );
  const headers = {
    "x-konsul-token": (await agent.call("POST /acl/tokens", { policies: ["nightly"] }, root)).body.secret,
  };
  const backup = await fetch(`${agent.url}/snapshot`, { headers });
  expect([backup.status, (await backup.arrayBuffer()).byteLength > 100]).toEqual([200, true]);
  for (const route of ["GET /cluster/status", "POST /cluster/snapshot", "GET /kv/a"])
    expect([route, (await agent.call(route, undefined, headers)).status]).toEqual([route, 403]);
});

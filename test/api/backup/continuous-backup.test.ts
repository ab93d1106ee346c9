// Continuous backup on real agents, with a directory as the store. The model test is in `test/integration`.
import { afterEach, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { recoverDirectory } from "../../../src/agent/offline/recovery.ts";
import { parseObjectName } from "../../../src/backup/archive/layout.ts";
import { catalogOf, namesIn, restored } from "../../../src/backup/archive/testing/restore.ts";
import { generateKey, openStore, prunePlan } from "../../../src/backup/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until, untilLogged } from "../../until.ts";
import {
  metric,
  startAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  untilBody,
  type TestAgent,
} from "../agent.ts";

afterEach(stopAgents);

/** A store of its own, with the settings that make an agent use it. */
async function newBackup(interval = "100ms") {
  const directory = join(temporaryFolder(), "backup");
  mkdirSync(directory);
  const settings = {
    "backup.url": `file://${directory}`,
    "backup.key": await generateKey(),
    "backup.interval": interval,
  };
  const file = { name: "settings", text: JSON.stringify(settings) };
  const store = await openStore(loadConfig({ flags: new Map(), environment: {}, file }).value.backup);
  const latest = async () => restored(store);
  const timelines = async () => (await catalogOf(store)).timelines;
  return { directory, settings, store, latest, timelines };
}

/** Returns the index of the write. */
async function put(agent: TestAgent, key: string, value = "1") {
  const write = async () => agent.call(`PUT /kv/${key}`, value, { "x-konsul-forward": "true" });
  return (await until(`${key} is written`, write, { is: ({ status }) => status < 300 })).body.modify_index;
}

async function untilShipped(agent: TestAgent, index = 1) {
  const isDone = (body) => body.state === "ok" && body.index >= index && !body.snapshot_due;
  return untilBody(agent, "GET /backup/status", isDone);
}

/** The backup's metrics that the alerts and the dashboard use. */
function monitoredMetrics() {
  const files = ["prometheus/raft-alerts.yaml", "grafana/raft-dashboard.json"];
  const text = files
    .map((file) => readFileSync(join(import.meta.dir, "..", "..", "..", "monitoring", file), "utf8"))
    .join();
  return [...new Set(text.match(/konsul_backup_\w+/g) ?? ["none at all"])];
}

test("without backup.url, the status is off and nothing is measured", async () => {
  const agent = await startAgent();
  expect((await agent.call("GET /backup/status")).body).toMatchObject({ state: "off", url: null, problems: [] });
  expect((await agent.call("GET /cluster/status")).body.backup.state).toBe("off");
  expect(await metric(agent, "konsul_backup_enabled")).toBe(0);
});

test("a new leader continues the timeline, and every agent reports its status", async () => {
  const backup = await newBackup();
  const { leader, followers, peers } = await startCluster(backup.settings);
  const machine = await startMachine(peers);
  const { timeline } = await untilShipped(machine, await put(leader, "before"));
  const checked = async (agent) => metric(agent, "konsul_backup_checked_timestamp_seconds");
  await until("the leader has checked the store", () => checked(leader));
  expect(await metric(leader, "konsul_last_backup_timestamp_seconds")).toBeGreaterThan(0);
  const metrics = (await leader.call("GET /metrics")).text;
  expect(metrics).toContain('konsul_backup_timelines_total{reason="first"} 1');
  expect(metrics).toContain('konsul_backup_problems{kind="fork"} 0');
  expect(monitoredMetrics().filter((name) => !new RegExp(`^${name}[ {]`, "m").test(metrics))).toEqual([]);
  expect([await metric(followers[0], "konsul_backup_enabled"), await checked(followers[0])]).toEqual([1, 0]);
  expect((await followers[0].call("GET /backup/status?own")).body.state).toBe("standby");

  await leader.stop({ withinMs: 60_000 });
  const after = await untilShipped(followers[0], await put(followers[0], "after"));
  expect(after).toMatchObject({ timeline, url: backup.settings["backup.url"] });
  await untilBody(followers[0], "GET /backup/status", (body) => body.problems.length === 0);
  await untilBody(followers[1], "GET /cluster/status", (body) => body.backup.timeline === timeline);
  expect(await backup.latest()).toMatchObject({ timeline, keys: 2 });
  const files = readdirSync(backup.directory, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  expect(files.some(({ name }) => name.endsWith(".seg.age"))).toBe(true);
});

test("the shipper writes nothing to the log, so an idle server uploads nothing", async () => {
  const backup = await newBackup();
  const agent = await startAgent(backup.settings);
  await untilShipped(agent, await put(agent, "a"));
  const state = async () => [
    (await agent.call("GET /kv/?limit=1")).headers.get("x-konsul-index"),
    (await backup.store.list("")).length,
  ];
  // A stalled process corrects the time of day in the log, so one quiet stretch of several intervals is the claim.
  await until("nothing is appended or uploaded for a while", async () => {
    const before = await state();
    await Bun.sleep(600);
    return Bun.deepEquals(before, await state());
  });
  expect((await agent.call("GET /cluster/backups")).body.backups).toEqual([]);
});

test.each([1, 3])("servers that all stop ship what the interval has not: %d of them", async (size) => {
  // On a stalled machine the time for it runs out. The server says so, and the test tries again.
  const { keys } = await until("a stop has had the time", async () => {
    const backup = await newBackup("1h");
    const { nodes, leader } = await startCluster(backup.settings, size);
    await untilShipped(leader);
    for (const key of ["a", "b", "c"]) await put(leader, key);
    await Promise.all(nodes.map(async (node) => node.stop({ withinMs: 60_000 })));
    return nodes.some((node) => node.log().includes("did not respond in time")) ? undefined : backup.latest();
  });
  expect(keys).toBe(3);
});

test("a restart continues the timeline, and konsul recover begins another", async () => {
  const backup = await newBackup();
  const [old, recovered] = [join(temporaryFolder(), "old"), join(temporaryFolder(), "new")];
  const first = await startAgent({ ...backup.settings, data_dir: old });
  const { timeline } = await untilShipped(first, await put(first, "a"));
  await first.stop();
  const second = await first.again();
  expect((await untilShipped(second, await put(second, "b"))).timeline).toBe(timeline);
  await second.stop();

  expect((await recoverDirectory(old, recovered, {})).ok).toBe(true);
  const third = await startAgent({ ...backup.settings, data_dir: recovered });
  const status = await untilShipped(third, await put(third, "c"));
  expect(status.timeline).not.toBe(timeline);
  expect((await third.call("GET /metrics")).text).toContain('konsul_backup_timelines_total{reason="unproven"} 1');
  expect(await backup.latest()).toMatchObject({ timeline: status.timeline, keys: 3 });
});

test.each(["runs", "is stopped"])("a key that goes while the server %s leaves a restorable backup", async (when) => {
  const backup = await newBackup();
  const { "backup.key": key, ...settings } = backup.settings;
  const folder = temporaryFolder();
  const file = join(folder, "key");
  const useKeys = (...keys: string[]) => {
    writeFileSync(`${file}.new`, keys.join("\n"), { mode: 0o600 });
    renameSync(`${file}.new`, file);
  };
  const other = await generateKey();
  useKeys(key, other);
  let agent = await startAgent({ ...settings, "backup.key_file": file, data_dir: join(folder, "data") });
  await untilShipped(agent);
  // A rotation that is undone: what it has written since is unreadable.
  useKeys(other, key);
  await untilShipped(agent, await put(agent, "a"));
  if (when === "is stopped") await agent.stop();
  useKeys(key);
  if (when === "is stopped") agent = await agent.again();
  // By a new timeline, or by the snapshot that follows a new first key.
  await until("the latest backup restores", async () => (await backup.latest().catch(() => ({}))).keys, { equals: 1 });
  await untilShipped(agent);
});

test("a new first key causes a snapshot, so that a prune leaves nothing that needs the old one", async () => {
  const backup = await newBackup();
  const { "backup.key": key, ...settings } = backup.settings;
  const [file, old] = [join(temporaryFolder(), "key"), await generateKey()];
  writeFileSync(file, old, { mode: 0o600 });
  const agent = await startAgent({ ...settings, "backup.key_file": file });
  const { snapshot_at: before } = await untilShipped(agent, await put(agent, "a"));
  writeFileSync(file, `${key}\n${old}`);
  const { snapshot_at: at } = await untilBody(agent, "GET /backup/status", (body) => body.snapshot_at > before);
  const catalog = await catalogOf(backup.store);
  const { deletions } = prunePlan(catalog, catalog.timelines[0], { kind: "time", timeMs: Date.parse(at) });
  for (const name of await namesIn(backup.store, deletions)) await backup.store.delete(name);
  await until("nothing is unreadable", async () => (await catalogOf(backup.store)).ignored, { equals: [] });
  expect((await backup.latest()).keys).toBe(1);
});

test("the log is shipped before compaction can overtake a long interval", async () => {
  const backup = await newBackup("1h");
  const agent = await startAgent({ ...backup.settings, "raft.trailing_logs": 60 });
  const { timeline, index } = await untilShipped(agent);
  for (let count = 0; count < 30; count++) await put(agent, "a");
  expect((await untilShipped(agent, index + 30)).timeline).toBe(timeline);
});

test("a snapshot follows an erasure, so that all objects with the value can be pruned", async () => {
  const backup = await newBackup();
  const agent = await startAgent(backup.settings);
  await untilShipped(agent);
  const written = await put(agent, "secret", "old");
  await put(agent, "secret", "new");
  const { modify_index: index } = (await agent.call("DELETE /kv/secret?history")).body;
  await untilShipped(agent, index);
  const catalog = await catalogOf(backup.store);
  const { deletions } = prunePlan(catalog, catalog.timelines[0], { kind: "index", index });
  for (const name of await namesIn(backup.store, deletions)) await backup.store.delete(name);
  const left = (await backup.store.list("")).flatMap(({ name }) => parseObjectName(name) ?? []);
  expect(left.filter((one) => (one.first ?? one.index) <= written)).toEqual([]);
  expect((await backup.latest()).keys).toBe(1);
});

test("a damaged segment is a problem, and causes a snapshot that repairs the backup", async () => {
  const backup = await newBackup();
  const agent = await startAgent({ ...backup.settings, data_dir: join(temporaryFolder(), "data") });
  await untilShipped(agent);
  for (const key of ["a", "b", "c"]) await untilShipped(agent, await put(agent, key));
  await agent.stop();
  const { name } = (await backup.store.list("")).filter((one) => one.name.endsWith(".seg")).at(-2);
  writeFileSync(join(backup.directory, `${name}.age`), "");
  const again = await agent.again();
  const { problems, proven_at: provenAt } = await untilShipped(again, await put(again, "d"));
  expect(problems).toMatchObject([{ kind: "gap", message: expect.stringContaining(name) }]);
  expect(Date.parse(provenAt)).toBeGreaterThan(0);
  expect((await backup.latest()).keys).toBe(4);
});

test("a follower with another key fails the backup, and is named, until it has the leader's", async () => {
  const backup = await newBackup();
  const { leader, peers } = await startCluster(backup.settings, 1);
  const index = await put(leader, "a");
  await untilShipped(leader, index);
  const { "backup.key": key, ...settings } = backup.settings;
  const file = join(temporaryFolder(), "key");
  writeFileSync(file, await generateKey(), { mode: 0o600 });
  const joining = { "raft.join_addresses": peers, "raft.join_tokens": ["secret"], "raft.non_voter": true };
  const own = { "backup.key_file": file, "raft.bind_addr": `127.0.0.1:${freePorts(1)[0]}` };
  const follower = await startAgent({ ...settings, ...joining, ...own });
  const { problems } = await untilBody(leader, "GET /backup/status", (body) => body.state === "failing");
  expect(problems).toMatchObject([{ kind: "configuration", message: expect.stringContaining("lacks the key") }]);
  await untilLogged(follower, "This server cannot read what the leader backs up");
  expect((await follower.call("GET /metrics")).text).toContain('konsul_backup_problems{kind="configuration"} 1');
  writeFileSync(file, key);
  await untilShipped(leader, index);
  await until("the follower has read it", () => metric(follower, "konsul_backup_proven_timestamp_seconds"));
  await until("the timeline names both servers", async () => (await backup.timelines())[0].record.servers.length === 2);
});

test("a missing directory is named, costs no write, and backups begin when it appears", async () => {
  const backup = await newBackup();
  renameSync(backup.directory, `${backup.directory}.away`);
  const agent = await startAgent(backup.settings);
  const index = await put(agent, "a");
  const { problems } = await untilBody(agent, "GET /backup/status", (body) => body.problems.length === 2);
  expect(problems.map(({ kind }) => kind).toSorted()).toEqual(["probe", "upload"]);
  expect(problems[0].message).toContain(backup.directory);
  await untilLogged(agent, "The backup store fails this server's test");
  await untilLogged(agent, "New writes are not backed up");
  expect(await metric(agent, "konsul_backup_lag_seconds")).toBeGreaterThan(0);
  expect((await agent.call("GET /metrics")).text).toContain('konsul_backup_problems{kind="upload"} 1');

  renameSync(`${backup.directory}.away`, backup.directory);
  await agent.reload();
  await untilShipped(agent, index);
  await untilBody(agent, "GET /backup/status", (body) => body.problems.length === 0);
});

test("credentials that the store rejects are named at the start, without the secret", async () => {
  const body = "<Error><Code>SignatureDoesNotMatch</Code><Message>The signature does not match</Message></Error>";
  await using s3 = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(body, { status: 403 }) });
  const file = join(temporaryFolder(), "credentials");
  writeFileSync(file, "[default]\naws_access_key_id = id\naws_secret_access_key = mistyped-secret\n", { mode: 0o600 });
  const agent = await startAgent({
    "backup.url": "s3://backups/prod",
    "backup.key": await generateKey(),
    "backup.s3.endpoint": `http://127.0.0.1:${s3.port}`,
    "backup.s3.credentials_file": file,
  });
  await untilLogged(agent, /fails this server's test.*rejects the credentials/);
  await put(agent, "a");
  const status = await untilBody(agent, "GET /backup/status", ({ state }) => state === "failing");
  expect(JSON.stringify(status)).toContain("SignatureDoesNotMatch");
  expect(JSON.stringify(status) + agent.log()).not.toContain("mistyped-secret");
  expect((await agent.call("GET /metrics")).text).toMatch(/^konsul_backup_errors_total\{operation="probe"\} [1-9]/m);
  await agent.stop();
});

test("a server without backup.url is named, and backups fail while it is the leader", async () => {
  const backup = await newBackup();
  const { leader, peers } = await startCluster({}, 1);
  const joining = { "raft.join_addresses": peers, "raft.join_tokens": ["secret"], "raft.non_voter": true };
  await startAgent({ ...backup.settings, ...joining, "raft.bind_addr": `127.0.0.1:${freePorts(1)[0]}` });
  const { problems } = await untilBody(leader, "GET /backup/status", (body) => body.state === "failing");
  expect(problems).toMatchObject([{ kind: "configuration", server: "node-0" }]);
  expect(problems[0].message).toContain(backup.settings["backup.url"]);
});

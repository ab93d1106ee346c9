import fs, { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, spyOn, test } from "bun:test";
import { LocalServices } from "../../src/agent/client/local-services.ts";
import { ServiceStore } from "../../src/agent/client/service-store.ts";
import { declaredByConsul } from "../../src/agent/declared-services.ts";
import { writeForMachine } from "../../src/agent/server/client-agents/node-writes.ts";
import { decodeCheckedRecord, encodeCheckedRecord } from "../../src/base/index.ts";
import {
  checkDefinition,
  checkInput,
  createKonsulFsm,
  instanceInput,
  nodeInput,
  registration,
  rowsOn,
} from "../../src/fsm/index.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { countLookups } from "../../src/replica/testing/count-lookups.ts";
import { FRAME_BYTES_MAX } from "../../src/transport/index.ts";
import { stopAgents, temporaryFolder } from "../api/agent.ts";
import { until } from "../until.ts";

const agents = [];
afterEach(async () => {
  for (const { store } of agents.splice(0)) await store.settle();
  await stopAgents();
});

/** The services of the machine `m1`, and servers that accept a service with one of the `allowed` tokens. */
function begin(allowed = new Set([""]), warn = (why) => expect(why).toBe("")) {
  const manual = createManualClock();
  const clock = { ...manual, now: () => manual.now(), wall: () => startedAt + Math.floor(manual.now()) };
  const startedAt = Date.now();
  const machine = { name: "m1", id: "1" };
  const servers = { fsm: undefined, isFull: false, isUnreadable: false, bytes: 0 };
  const catalog = {
    get registry() {
      return servers.fsm.registry;
    },
    get services() {
      return servers.fsm.services;
    },
  };
  const cache = {
    get isReady() {
      return !servers.isUnreadable;
    },
    get isUnreadable() {
      return servers.isUnreadable;
    },
    get index() {
      return servers.fsm.stateIndex;
    },
  };
  const apply = (command) => applyNext(servers.fsm, command);
  const list = () => apply({ kind: "registry-machine", ...machine, address: "a", taggedAddresses: [], meta: [] });
  /** A new cluster, whose indexes start again. */
  const found = () => {
    servers.fsm = createKonsulFsm();
    apply({ kind: "registry-convert" });
    list();
  };
  found();
  const write = async (command) =>
    servers.isFull ? { kind: "refused", refusal: { kind: "disk-full" } } : { kind: "done", result: apply(command) };
  const authorize = async (token) => (allowed.has(token) ? undefined : "not allowed");
  const call = async (method, body) => {
    servers.bytes += body.length;
    if (method === "services") return { kind: "answer", body: new Uint8Array(4) };
    if (body.length >= FRAME_BYTES_MAX) return { kind: "not-sent" };
    return { kind: "answer", body: await writeForMachine({ ...servers, write }, { agent: machine, body, authorize }) };
  };
  const link = { server: { call }, serverUntil: async () => link.server, watch: () => () => undefined };
  const directory = temporaryFolder();
  const agent = { own: undefined, store: undefined };
  agents.push(agent);
  /** Lets the time pass, and the sync finish. */
  const pass = async (ms = 0) => {
    await agent.store?.settle();
    manual.advance(ms);
    await new Promise(setImmediate);
    await agent.store?.settle();
  };
  /** Starts the agent on its data directory, after a crash unless it was stopped. */
  const start = async () => {
    agent.own?.stop();
    await agent.store?.settle();
    agent.store = new ServiceStore({ directory, clock, name: "m1", warn });
    const limits = { requestTimeoutMs: 1000, waitMsMax: 1000, watchersMax: 10 };
    const parts = { clock, self: "1~1", name: "m1", limits, link, cache, catalog, store: agent.store };
    agent.own = new LocalServices({ ...parts, onProblem: () => undefined });
    agent.own.sync.onListed(true);
    await pass();
  };
  const register = async (id, secret, checks = [alive(id)]) =>
    (await agent.own.write(registration(nodeInput("m1"), { service: service(id), checks }), { secret })).kind;
  const report = async (checkId, output, secret) => {
    const results = [{ node: "m1", checkId, status: "warning", output, isExpiry: false }];
    return (await agent.own.write({ kind: "registry-report", results }, { secret })).kind;
  };
  const rows = () => rowsOn(catalog.registry, "m1");
  const known = () => rows().instances.map(({ id }) => id);
  const statuses = () => Object.fromEntries(rows().checks.map(({ id, status }) => [id, status]));
  const maintained = () => rows().checks.flatMap(({ id, type }) => (type === "" ? [] : [id]));
  const world = { agent, manual, servers, link, directory, start, pass, apply, list, found };
  return { ...world, register, report, rows, known, statuses, maintained };
}

const service = (id) => instanceInput(id, { id, origin: "agent" });
const alive = (id, fields = {}) => checkInput(`alive-${id}`, { serviceId: id, status: "passing", ...fields });

function declared(services, token) {
  const file = createKonsulFsm({ onlyNode: "m1" });
  applyNext(file, { kind: "registry-convert" });
  for (const [id, checks] of Object.entries(services))
    applyNext(file, registration(nodeInput("m1"), { service: { ...service(id), origin: "file" }, checks }));
  return {
    rows: rowsOn(file.registry, "m1"),
    checkTokens: new Map(),
    tokens: new Map(Object.keys(services).map((id) => [id, token])),
  };
}

test("a denied registration rolls back nothing but itself", async () => {
  const allowed = new Set(["a"]);
  const { agent, start, pass, register, known } = begin(allowed);
  await start();
  agent.own.declare(declared({ db: [] }, "later"));
  expect([await register("web", "wrong"), await register("db", "wrong")]).toEqual(["refused", "refused"]);
  expect(known()).toEqual([]);
  allowed.add("later");
  await pass(6000);
  expect(known()).toEqual(["db"]);
});

test("a service is registered again with the token that registered it, whoever reports about it", async () => {
  const allowed = new Set(["a"]);
  const { agent, start, pass, apply, register, report, known, list } = begin(allowed);
  await start();
  expect([await register("web", "a"), await report("alive-web", "slow", "of a watcher")]).toEqual(["done", "done"]);
  allowed.add("of an operator");
  const maintain = async (secret) => {
    const checks = [checkInput(`by ${secret}`, { serviceId: "web", status: "critical" })];
    return (await agent.own.write(registration(nodeInput("m1"), { checks }), { secret })).kind;
  };
  expect([await maintain("of an operator"), await maintain("wrong")]).toEqual(["done", "refused"]);
  allowed.delete("of an operator");
  apply({ kind: "registry-deregister", node: "m1" });
  list();
  await pass(6000);
  expect(known()).toEqual(["web"]);
});

test("an unchanged registration stores its token before the response, and costs nothing with the same token", async () => {
  const { agent, servers, start, register } = begin(new Set(["a", "b"]));
  await start();
  const nodeCheck = registration(nodeInput("m1"), { checks: [checkInput("disk")] });
  const registerAll = async (secret) => [await register("web", secret), await agent.own.write(nodeCheck, { secret })];
  await registerAll("a");
  const [bytes, entries] = [servers.bytes, [...agent.store.entries.values()]];
  await registerAll("a");
  expect(servers.bytes).toBe(bytes);
  expect([...agent.store.entries.values()].map((entry) => entries.includes(entry))).toEqual([true, true]);
  await registerAll("b");
  await start();
  expect([...agent.store.entries.values()].map(({ token }) => token)).toEqual(["b", "b"]);
});

test("an unchanged registration of a denied service brings it back, or is denied and keeps the stored token", async () => {
  const allowed = new Set(["a"]);
  const { agent, start, pass, apply, register, known } = begin(allowed);
  await start();
  await register("web", "a");
  allowed.clear();
  apply({ kind: "registry-deregister", node: "m1", serviceId: "web" });
  await pass(6000);
  expect([await register("web", "a"), await register("web", "wrong")]).toEqual(["refused", "refused"]);
  expect(agent.store.entries.get("web").token).toBe("a");
  allowed.add("b");
  expect([await register("web", "b"), known(), agent.own.sync.entries.denied.size]).toEqual(["done", ["web"], 0]);
});

test("each service and node check of a file has its own token", async () => {
  const { agent, start } = begin();
  await start();
  const check = (id, token, more) => ({ kind: "check", at: id, token, body: { ID: id, Name: id, TTL: "1h", ...more } });
  const tokensWith = (token) => {
    const web = { kind: "service", at: "web", token, body: { Name: "web" } };
    const registrations = [web, check("x", "of x"), check("y", "of y"), check("z", "of z", { ServiceID: "web" })];
    agent.own.declare(declaredByConsul({ registrations, token: undefined }, { node: "m1" }));
    return [...agent.store.entries.values()].map((entry) => entry.token).toSorted((a, b) => a.localeCompare(b));
  };
  expect(tokensWith("a")).toEqual(["a", "of x", "of y"]);
  expect(tokensWith("b")).toEqual(["b", "of x", "of y"]);
});

test("nothing is stored of services that are gone", async () => {
  const { agent, start, register } = begin(new Set(["a"]));
  await start();
  for (const id of ["web-1", "web-2"]) await register(id, "a");
  await agent.own.write({ kind: "registry-deregister", node: "m1", serviceId: "web-1" });
  await start();
  expect([...agent.store.entries.keys()]).toEqual(["web-2"]);
});

test("the servers learn of all services, however long the outputs of their checks are", async () => {
  const { agent, start, pass, known } = begin();
  await start();
  const ids = Array.from({ length: 150 }, (_, at) => `web-${at}`);
  agent.own.declare(
    declared(Object.fromEntries(ids.map((id) => [id, [alive(id, { output: "x".repeat(60_000) })]])), ""),
  );
  await pass();
  expect(known()).toHaveLength(150);
});

test("the services appear in a new cluster too, whose indexes are lower", async () => {
  const { agent, start, pass, found, register, known } = begin();
  await start();
  for (let at = 0; at < 5; at += 1) await register(`web-${at}`);
  found();
  agent.own.sync.onConnected(true);
  agent.own.sync.onListed(true);
  await pass();
  expect(known()).toHaveLength(5);
});

test("pending changes are sent again, also after a crash and without a readable cache", async () => {
  for (const isRestarted of [false, true]) {
    const { agent, servers, start, pass, register, known } = begin();
    servers.isUnreadable = true;
    await start();
    await register("old");
    servers.isFull = true;
    await register("web");
    await agent.own.write({ kind: "registry-deregister", node: "m1", serviceId: "old" });
    expect([agent.own.sync.isPending, known()]).toEqual([true, ["old"]]);
    servers.isFull = false;
    await (isRestarted ? start() : pass(1000));
    expect([agent.own.sync.isPending, known()]).toEqual([false, ["web"]]);
  }
});

test("a silent server holds one write for a moment, and no later one", async () => {
  const { agent, link, start, pass, register, report } = begin();
  await start();
  await register("web");
  link.server = { isSilent: true, call: async () => new Promise(() => undefined) };
  const first = report("alive-web", "1");
  await pass();
  await pass(1500);
  expect([await first, await report("alive-web", "2"), await register("db")]).toEqual(["done", "done", "done"]);
  expect(agent.own.sync.isPending).toBe(true);
});

const MAINTENANCE = ["_node_maintenance", "_service_maintenance:web"];
const begun = (id) =>
  checkInput(id, { type: "maintenance", status: "critical", serviceId: id.split(":")[1] ?? "", notes: "disk" });

test.each(MAINTENANCE)("%s starts and ends even if the agent restarts before the servers know it", async (id) => {
  const { agent, servers, start, register, maintained } = begin();
  await start();
  await register("web");
  servers.isFull = true;
  await agent.own.write(registration(nodeInput("m1"), { checks: [begun(id)] }));
  servers.isFull = false;
  await start();
  expect(maintained()).toEqual([id]);
  servers.isFull = true;
  await agent.own.write({ kind: "registry-deregister", node: "m1", checkId: id });
  servers.isFull = false;
  await start();
  expect(maintained()).toEqual([]);
});

test.each([...MAINTENANCE.map((id) => [id, ["web"]]), ["_node_maintenance", []]])(
  "%s continues after the servers have removed the node with the services %j",
  async (id, services) => {
    const { agent, start, pass, apply, list, register, maintained } = begin();
    await start();
    for (const one of services) await register(one);
    await agent.own.write(registration(nodeInput("m1"), { checks: [begun(id)] }));
    apply({ kind: "registry-deregister", node: "m1" });
    list();
    await pass(6000);
    expect(maintained()).toEqual([id]);
  },
);

const ttl = (ttlMs) => ({ definition: checkDefinition({ kind: "ttl", ttlMs }) });
const TCP = { definition: checkDefinition({ kind: "tcp", target: "a:1", intervalMs: 60_000 }), runner: "node" };

test("a restart keeps a result only while it is current, and needs no valid token to withdraw it", async () => {
  const allowed = new Set([""]);
  const { agent, start, pass, register, statuses } = begin(allowed);
  await start();
  for (const [id, fields] of Object.entries({ short: ttl(10_000), long: ttl(20_000), tcp: TCP }))
    await register(id, undefined, [alive(id, fields)]);
  allowed.clear();
  const restart = async (isGraceful, downMs) => {
    agent.own.stop();
    if (isGraceful) agent.store.compact({ isRestarting: true });
    await pass(downMs);
    await start();
    return Object.keys(statuses()).filter((id) => statuses()[id] === "passing");
  };
  expect(await restart(true, 1000)).toEqual(["alive-long", "alive-short", "alive-tcp"]);
  expect(await restart(false, 1000)).toEqual(["alive-long", "alive-short"]);
  await pass(5000);
  agent.own.onRenewed(agent.own.fsm.registry.checkOn("m1", "alive-long"));
  // A restart is no heartbeat.
  expect(await restart(true, 4000)).toEqual(["alive-long"]);
  expect(await restart(false, 15_000)).toEqual(["alive-long"]);
  expect(await restart(true, 2000)).toEqual([]);
});

test("a journal that a crash cut off loses only its last change, and that of another snapshot is ignored", async () => {
  const { agent, directory, start, register } = begin();
  const [snapshot, journal] = ["services.json", "services.log"].map((name) => join(directory, name));
  await start();
  for (const id of ["a", "b"]) await register(id);
  await agent.store.settle();
  const lines = readFileSync(journal, "utf8").split("\n");
  writeFileSync(journal, `${lines[0]}\n${lines[1]}\n${lines[2].slice(0, -9)}`);
  await start();
  expect([...agent.store.entries.keys()]).toEqual(["a"]);
  await register("c");
  const fields = Object.fromEntries(decodeCheckedRecord(readFileSync(snapshot, "utf8")));
  writeFileSync(snapshot, encodeCheckedRecord({ ...fields, generation: "other" }));
  await start();
  expect([...agent.store.entries.keys()]).toEqual(["a"]);
});

test("changes behind a hung sync share the next one, and a registration or new status that times out is unknown", async () => {
  const { agent, manual, start, register, report } = begin(undefined, () => undefined);
  await start();
  let resume;
  const sync = spyOn(fs, "fsync").mockImplementationOnce((_, done) => (resume = done));
  try {
    const first = register("web");
    await until("the sync hangs", () => resume !== undefined);
    const retry = register("web");
    const newStatus = report("alive-web", "");
    expect(await report("alive-web", "slow")).toBe("done");
    manual.advance(1000);
    expect([await first, await retry, await newStatus]).toEqual(["unknown", "unknown", "unknown"]);
    expect(agent.store.checkDisk()).toBe("");
    manual.advance(10_000);
    expect(agent.store.checkDisk()).toContain("does not respond");
    const later = ["a", "b", "c"].map(async (id) => register(id));
    resume();
    expect(await Promise.all(later)).toEqual(["done", "done", "done"]);
    // A sync in a Worker is not counted.
    expect(sync.mock.calls.length).toBeLessThanOrEqual(2);
  } finally {
    resume?.();
    sync.mockRestore();
  }
  await start();
  expect([...agent.store.entries.keys()]).toEqual(["web", "a", "b", "c"]);
});

test("a snapshot replaces too many waiting lines, and a change during its write is kept", async () => {
  const { agent, directory, start, register } = begin();
  await start();
  await register("web");
  await agent.store.settle();
  for (let count = 0; count < 10_000; count += 1) agent.store.renew("web", "alive-web");
  await new Promise(setImmediate);
  await register("db");
  expect(readFileSync(join(directory, "services.log"), "utf8")).not.toContain("checkId");
  await start();
  expect([...agent.store.entries.keys()]).toEqual(["web", "db"]);
});

test("with 500 services, a registration or a heartbeat does at most twice the work that it does with 50", async () => {
  const costsWith = async (count) => {
    const { agent, servers, start, register, report } = begin();
    await start();
    const add = async (id) => register(id, undefined, [alive(id, ttl(60_000)), alive(id, { ...TCP, id: `tcp-${id}` })]);
    const ids = Array.from({ length: count }, (_, at) => `web-${1000 + at}`);
    agent.own.declare(declared(Object.fromEntries(ids.map((id) => [id, [alive(id, ttl(60_000))]])), ""));
    await add("first");
    const rowsRead = [agent.own.fsm, servers.fsm].map(({ registry }) => countRows(registry));
    const stored = { bytes: 0 };
    const { store } = agent;
    const [put, compact] = [store.put.bind(store), store.compact.bind(store)];
    const sizeOf = (entries) => entries.flatMap(({ commands }) => commands).reduce((sum, one) => sum + one.length, 0);
    store.put = (entries, isDurable) => put(entries, isDurable, (stored.bytes += sizeOf(entries)));
    store.compact = () => compact(undefined, (stored.bytes += sizeOf([...store.entries.values()])));
    const measure = async (work) => {
      const totals = () => [rowsRead[0]() + rowsRead[1](), servers.bytes, stored.bytes];
      const before = totals();
      for (let at = 0; at < 300; at += 1) await work(ids[at % 50], at);
      return totals().map((total, at) => total - before[at]);
    };
    const reregister = async (id, at) => register(id, undefined, [alive(id, { ...ttl(60_000), notes: `${at}` })]);
    return [...(await measure(reregister)), ...(await measure(async (id, at) => report(`alive-${id}`, `${at}`)))];
  };
  const [few, many] = [await costsWith(50), await costsWith(500)];
  expect(few.every((cost) => cost > 0)).toBe(true);
  for (const [at, cost] of many.entries()) expect(cost).toBeLessThanOrEqual(2 * few[at]);
});

/** Counts the lookups, and each row of a list of a node's rows. */
function countRows(registry) {
  const lookups = countLookups(registry);
  let rows = 0;
  for (const name of ["instancesOn", "checksOn"]) {
    const read = registry[name];
    registry[name] = (node) => {
      const found = read(node);
      rows += found.length;
      return found;
    };
  }
  return () => lookups() + rows;
}

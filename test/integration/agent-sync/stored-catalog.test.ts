import fs, { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, spyOn, test } from "bun:test";
import { decryptCatalog, encryptCatalog } from "../../../src/agent/client/catalog-file.ts";
import { RegistryCache } from "../../../src/agent/client/registry-cache.ts";
import { packRows } from "../../../src/agent/protocol/packed-rows.ts";
import { createPrng } from "../../../src/base/index.ts";
import * as disk from "../../../src/disk/index.ts";
import { createKonsulFsm, instanceInput, MANAGEMENT_POLICY, nodeInput, registration } from "../../../src/fsm/index.ts";
import { tokenCreation, World } from "./world.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const pathIn = (world, name = "catalog.bin") => join(world.parts.config.dataDir, name);
const logged = (world, text) => world.log.filter((line) => line.includes(text));
const writesOf = (name) => fs.rename.mock.calls.filter(([, to]) => to.endsWith(name)).length;
const killServers = ({ cluster }) => cluster.servers[0].kill(true);
const ageOf = async (world) => Number((await world.call("GET /services/db")).headers.get("x-konsul-last-contact"));

function setPort({ cluster }, port) {
  const service = instanceInput("db", { id: "db", port });
  cluster.commit(registration(nodeInput("database-host", { address: "10.0.2.1" }), { service }));
}

/** Undefined: the agent serves no catalog. */
async function portOf(world) {
  const response = await world.call("GET /v1/catalog/service/db");
  return response.status === 200 ? response.json()[0].ServicePort : undefined;
}

/** In steps, between which promises settle. */
async function run(world, ms) {
  for (let left = ms; left > 0; left -= 1_000) await world.pass(1_000);
}

async function started() {
  const world = new World(createPrng(1), { size: 1 });
  setPort(world, 1);
  await run(world, 5_000);
  await portOf(world);
  return world;
}

/** The agent and the servers lose power at once, and only the agent starts again. */
async function powerCut(world, meanwhile = () => undefined) {
  world.killAgent(true);
  killServers(world);
  meanwhile();
  world.startAgent();
  await run(world, 6_000);
}

test("the stored catalog keeps its age through reboots, and the rules for tokens and freshness", async () => {
  using world = await started();
  world.cluster.commit(tokenCreation("unseen", [MANAGEMENT_POLICY]));
  await powerCut(world, () => (world.aheadMs = HOUR_MS));
  expect(await portOf(world)).toBe(1);
  await world.reboot(() => (world.aheadMs = 2 * HOUR_MS));
  await run(world, 6_000);
  expect(await ageOf(world)).toBeWithin(2 * HOUR_MS + 12_000, 2 * HOUR_MS + MINUTE_MS);
  world.aheadMs = 3 * HOUR_MS;
  await run(world, 6_000);
  expect(await ageOf(world)).toBeGreaterThan(3 * HOUR_MS);
  expect(world.isReady).toBe(false);
  for (const path of ["/services/db?consistent", "/services/db?max_stale=1m", "/health/ready"])
    expect((await world.call(`GET ${path}`)).status, path).toBe(503);
  expect((await world.call("GET /services/db", undefined, "unseen")).status).toBe(503);
  expect(statSync(pathIn(world)).mode & 0o777).toBe(0o600);
  expect(readFileSync(pathIn(world), "latin1")).not.toContain("database-host");
});

test("the file is not used if a server responds within five seconds", async () => {
  using world = await started();
  await world.reboot(() => killServers(world));
  await run(world, 1_000);
  setPort(world, 2);
  expect((await world.call("GET /metrics")).text).not.toMatch(/^konsul_copy_rows.* [1-9]/m);
  world.cluster.servers[0].start();
  await run(world, 6_000);
  expect([await portOf(world), logged(world, "stored")]).toEqual([2, []]);
});

test.each(["rollBack", "restore"])("the catalog of servers after a %s wakes blocking queries", async (how) => {
  using world = await started();
  const copy = world.cluster.backUp();
  for (let port = 2; port <= 30; port += 1) setPort(world, port);
  await run(world, 2_000);
  await world.reboot(() => killServers(world));
  await run(world, 6_000);
  expect(await portOf(world)).toBe(30);
  const index = (await world.call("GET /v1/catalog/service/db")).headers.get("x-consul-index");
  const queries = ["/v1/catalog/service/db", "/services/db"].map(async (path) =>
    world.call(`GET ${path}?index=${index}&wait=5m`),
  );
  await run(world, 1_000);
  world.cluster[how](copy);
  world.cluster.servers[0].start();
  for (const { text } of await Promise.all(queries)) expect(text).toMatch(/port":1\b/i);
});

test("the stored catalog does not decide a registration", async () => {
  using world = await started();
  const web = { name: "web", address: "10.0.1.1", port: 80, ttl: "10h" };
  await world.call("PUT /register", web);
  await run(world, 2_000);
  await world.reboot(() => killServers(world));
  await run(world, 6_000);
  const [{ modify_index }] = (await world.call("GET /services/web")).json().instances;
  expect((await world.call("PUT /register", { ...web, cas: modify_index })).status).toBe(409);
});

test("the stored catalog does not decide whose instance a heartbeat means", async () => {
  using world = await started();
  const node = nodeInput("m2", { kind: "machine", address: "10.0.1.2" });
  world.cluster.commit(registration(node, { service: instanceInput("web", { id: "web" }) }));
  await run(world, 2_000);
  await world.reboot(() => killServers(world));
  await run(world, 6_000);
  expect((await world.call("PUT /heartbeat/web")).status).toBe(503);
});

test("a server's catalog does not inherit the age of the stored one, and another cluster's welcome ends its use", () => {
  const ignore = () => undefined;
  const stored = { lineage: "a", index: 9, parts: [packRows([])] };
  const cache = new RegistryCache({ clock: { now: () => 0 }, fsm: createKonsulFsm(), onFollowed: ignore });
  cache.takeStored(stored);
  cache.currentAt = 100;
  cache.begin({ lineage: "a" });
  expect([cache.canServe, cache.isReady, cache.index, cache.position]).toEqual([
    true,
    false,
    0,
    { lineage: "", index: 0 },
  ]);
  cache.begin({ lineage: "b" });
  expect(cache.canServe).toBe(false);
  expect(() => cache.takeStored(stored)).toThrow("another cluster");
  cache.take({ from: 0, to: 3, hasMore: false, rows: packRows([]) });
  cache.confirm(50);
  expect([cache.isReady, cache.currentAt]).toEqual([true, 50]);
});

const edit = (change) => (world) => writeFileSync(pathIn(world), change(readFileSync(pathIn(world))));
const rewrite = (fields) =>
  edit((file) => encryptCatalog({ ...decryptCatalog(file, ["secret"]).catalog, ...fields }, "secret"));

test.each([
  ["a flipped bit", "damaged", edit((file) => file.with(80, file[80] ^ 1))],
  ["a missing end", "damaged", edit((file) => file.subarray(0, 20))],
  ["another format", "format is unknown", edit((file) => file.with(15, 0x32))],
  ["unreadable rows", "why=", rewrite({ parts: [Uint8Array.of(9)] })],
  ["another token", "another join token", (world) => (world.tokens = ["new"])],
  ["a future date", "future", (world) => (world.aheadMs = -HOUR_MS)],
  ["an age of 25 hours", "catalog_max_age", (world) => (world.aheadMs = 25 * HOUR_MS)],
  ["an age above the setting", "catalog_max_age", (world) => (world.settings = { "machine.catalog_max_age": "1s" })],
  ["no ACLs", "had ACLs", rewrite({ access: { isEnabled: false, isAllowedByDefault: true } })],
  ["no permissions", "permissions", (world) => rmSync(pathIn(world, "rights.json"))],
])("a file with %s is ignored, with one line in the log", async (_, why, spoil) => {
  using world = await started();
  await powerCut(world, () => spoil(world));
  expect(await portOf(world)).toBeUndefined();
  expect(logged(world, "stored")).toEqual([expect.stringContaining(why)]);
});

test("an agent that has left and waits for a join serves no catalog", async () => {
  using world = await started();
  await world.reboot(() => (world.lacksJoinAddresses = true));
  await run(world, 6_000);
  expect([await portOf(world), logged(world, "has left").length]).toEqual([undefined, 1]);
});

test("a write that hangs holds neither a response nor the stop", async () => {
  using world = await started();
  const { writeAtomically } = disk;
  using write = spyOn(disk, "writeAtomically").mockImplementation(async (path, ...rest) =>
    path === pathIn(world) ? new Promise(() => {}) : writeAtomically(path, ...rest),
  );
  world.tokens = ["second", "secret"];
  await run(world, 4_000);
  expect(await portOf(world)).toBe(1);
  await world.stopAgent();
  expect(write.mock.calls.filter(([path]) => path === pathIn(world))).toHaveLength(1);
});

test("the age 0 removes the file, and stores no other", async () => {
  using world = await started();
  await world.reboot(() => (world.settings = { "machine.catalog_max_age": "0" }));
  await run(world, 6_000);
  await world.stopAgent();
  expect(fs.readdirSync(pathIn(world, ".")).join()).not.toContain("catalog");
});

test.each([[[]], [["consul"]]])("with the join tokens %j, which are no secret, nothing is stored", async (tokens) => {
  using world = await started();
  rmSync(pathIn(world));
  world.tokens = tokens;
  await world.stopAgent();
  expect([existsSync(pathIn(world)), logged(world, "Cannot store")]).toEqual([false, []]);
});

test("a new join token is applied to the file, also without servers", async () => {
  using world = await started();
  world.tokens = ["second", "secret"];
  await run(world, 4_000);
  await powerCut(world, () => (world.tokens = ["third", "second"]));
  await run(world, 6_000);
  await powerCut(world, () => (world.tokens = ["third"]));
  expect(await portOf(world)).toBe(1);
  expect(await ageOf(world)).toBeGreaterThan(18_000);
});

test("changes are written once in five minutes and at the loss of the servers, and otherwise only the time", async () => {
  using world = await started();
  for (let port = 2; port <= 7; port += 1) {
    setPort(world, port);
    await run(world, 52_000);
  }
  expect([writesOf("catalog.bin"), writesOf("catalog.json")]).toEqual([2, 0]);
  await run(world, 5 * MINUTE_MS);
  expect([writesOf("catalog.bin"), writesOf("catalog.json")]).toEqual([2, 1]);
  await powerCut(world);
  expect(await ageOf(world)).toBeWithin(6_000, MINUTE_MS);

  world.cluster.servers[0].start();
  await run(world, 2 * MINUTE_MS);
  setPort(world, 8);
  await run(world, 1_000);
  killServers(world);
  await run(world, 1_000);
  await powerCut(world);
  expect(await portOf(world)).toBe(8);
  // The time file still names the previous catalog.
  expect(await ageOf(world)).toBeLessThan(MINUTE_MS);
});

test("a full disk keeps the last file, and is logged once", async () => {
  using world = await started();
  setPort(world, 2);
  await run(world, 1_000);
  fs.fsync.mockImplementation((_, done) => done(new Error("ENOSPC")));
  killServers(world);
  await run(world, 30_000);
  expect([logged(world, "Cannot store the catalog").length, await portOf(world)]).toEqual([1, 2]);
  expect(existsSync(pathIn(world, "catalog.bin.new"))).toBe(false);
  await powerCut(world);
  expect(await portOf(world)).toBe(1);
});

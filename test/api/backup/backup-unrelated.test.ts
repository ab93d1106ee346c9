// The servers come back, but not as the cluster of their client agents.
import { afterEach, expect, test } from "bun:test";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { until, untilLogged } from "../../until.ts";
import { openAgent, startAgent, startMachine, stopAgents, temporaryFolder, untilBody } from "../agent.ts";
import { causeOfWait, serverAt, storeAt, untilBackedUp } from "../shared-store.ts";

afterEach(stopAgents);

/** A client agent whose cache has a service of another host, after the loss of its server. */
async function afterLoss() {
  const [store, [port]] = [storeAt(), freePorts(1)];
  const server = serverAt(port);
  const lost = await startAgent({ ...store.settings, ...server });
  const client = await startMachine([`127.0.0.1:${port}`], { "raft.node_name": "app-1" });
  await lost.call("PUT /v1/catalog/register", { Node: "db-1", Address: "10.0.0.1", Service: { Service: "db" } });
  const instances = async () => (await client.call("GET /v1/catalog/service/db")).body?.length;
  await until("the cache has the service", instances, { equals: 1 });
  await untilBody(lost, "GET /machines", ({ machines }) => machines.length === 1);
  await untilBackedUp(lost);
  await lost.stop();
  return { store, server, client, instances };
}

async function untilJoined(server) {
  await untilBody(server, "GET /machines", ({ machines }) => machines?.some(({ state }) => state === "here"));
}

test("after a mistyped URL the client agent keeps its cache, and follows the cluster that is restored", async () => {
  const { store, server, client, instances } = await afterLoss();
  const wrong = await startAgent({ ...storeAt().settings, ...server });
  await untilLogged(client, /unrelated cluster.*started empty.*restart the client agent/);
  expect(wrong.log()).toContain("Rejected a client agent of another cluster");
  expect(await instances()).toBe(1);
  await wrong.stop();

  const restored = await startAgent({ ...store.settings, ...server });
  await restored.call("PUT /kv/a", "1");
  await until("it forwards again", async () => (await client.call("GET /kv/a?raw")).text, { equals: "1" });
  await until("the cache has the service", instances, { equals: 1 });
});

test("another cluster's backup is unrelated too, until the setting accepts it", async () => {
  const { server, client, instances } = await afterLoss();
  const other = storeAt();
  const staging = await startAgent(other.settings);
  await untilBackedUp(staging);
  await staging.stop();
  const wrong = await startAgent({ ...other.settings, ...server });
  await untilLogged(client, /unrelated cluster.*restored a backup of/);
  expect(await instances()).toBe(1);
  await wrong.reloadWith({ "agents.accept_unrelated": true });
  await untilJoined(wrong);
  await until("the cache is replaced", instances, { equals: 0 });
});

test("a client agent follows a cluster that is empty on purpose", async () => {
  const { server, instances } = await afterLoss();
  const withoutBackups = await startAgent(server);
  await untilJoined(withoutBackups);
  await until("the cache is replaced", instances, { equals: 0 });
  await withoutBackups.stop();

  const skipped = await openAgent({ ...storeAt(`${temporaryFolder()}/unmounted`).settings, ...server });
  await causeOfWait(skipped);
  await skipped.call("POST /backup/skip-restore");
  await untilJoined(skipped);
});

test("a cluster that started empty does not write beside the backups at its corrected URL", async () => {
  const store = storeAt();
  const lost = await startAgent(store.settings);
  await lost.call("PUT /kv/price", "real");
  await untilBackedUp(lost);
  await lost.stop();
  const dataDir = temporaryFolder();
  await (await startAgent({ ...storeAt().settings, data_dir: dataDir })).stop();

  const corrected = await startAgent({ ...store.settings, data_dir: dataDir });
  const status = await untilBody(corrected, "GET /backup/status", ({ state }) => state === "ok" || state === "failing");
  expect(status).toMatchObject({ timeline: null, problems: [{ message: expect.stringContaining("started empty") }] });
  const words = ["backup", "restore", "--yes", "--backup-encrypt=false", `--backup-url=file://${store.directory}`];
  expect(await konsul(words, { url: corrected.url })).toMatchObject({ code: 0 });
  await untilBackedUp(corrected);
  expect((await corrected.call("GET /kv/price?raw")).text).toBe("real");
  expect((await corrected.call("GET /backup/status")).body.problems).toEqual([]);
});

import { afterEach, expect, test } from "bun:test";
import { openStore } from "../../../src/backup/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { openAgent, startAgent, stopAgents, untilBody } from "../agent.ts";
import { causeOfWait, serverAt, storeAt, untilBackedUp } from "../shared-store.ts";

afterEach(stopAgents);

const READ_ONLY = { "backup.read_only": true, "backup.restore_on_bootstrap": false };

test("a read-only copy restores, changes nothing in the store, and says that nothing is backed up", async () => {
  const store = storeAt();
  const production = await startAgent(store.settings);
  await production.call("PUT /kv/price", "real");
  await untilBackedUp(production);
  await production.stop();
  const before = store.contents();

  const copy = await startAgent({ ...store.settings, ...READ_ONLY });
  expect((await copy.call("GET /kv/price?raw")).text).toBe("real");
  expect((await copy.call("PUT /kv/price", "DRILL")).status).toBe(200);
  await copy.reload();
  expect((await copy.call("GET /backup/status")).body).toMatchObject({ state: "off", read_only: true, problems: [] });
  const environment = {
    KONSUL_BACKUP_URL: store.settings["backup.url"],
    KONSUL_BACKUP_ENCRYPT: "false",
    KONSUL_BACKUP_READ_ONLY: "true",
  };
  for (const [line, code, words] of [
    ["cluster status", 0, "Nothing is backed up"],
    ["backup status", 1, "Nothing is backed up"],
    ["cluster wait --backup", 1, "Nothing is backed up"],
    ["backup prune --before 1 --yes", 1, "backup.read_only"],
    ["backup resolve --timeline any --yes", 1, "backup.read_only"],
    ["backup verify", 0, ""],
  ] as const) {
    const ran = await konsul(line.split(" "), { url: copy.url, environment });
    expect([line, ran.code, ran.out + ran.problems]).toEqual([line, code, expect.stringContaining(words)]);
  }
  await copy.stop({ withinMs: 10_000 });
  expect(store.contents()).toEqual(before);
});

test("a read-only store rejects writes and deletions", async () => {
  const { settings, contents } = storeAt();
  const file = { name: "f", text: JSON.stringify({ ...settings, ...READ_ONLY }) };
  const store = await openStore(loadConfig({ flags: new Map(), environment: {}, file }).value.backup);
  const before = contents();
  expect(await store.put("a", Uint8Array.of(1)).catch(String)).toContain("backup.read_only");
  expect(await store.delete("a").catch(String)).toContain("backup.read_only");
  expect(contents()).toEqual(before);
});

test("a read-only copy of an empty store waits, until there is a backup of a cluster that still runs", async () => {
  const { settings } = storeAt();
  const copy = await openAgent({ ...settings, ...READ_ONLY });
  expect(await causeOfWait(copy)).toContain("has no backups");
  await startAgent({ ...settings, port: freePorts(1)[0] });
  await untilBody(copy, "GET /health/ready", ({ status }) => status === "ready");
  expect(copy.log()).toContain("Restored the latest backup");
});

test("a read-only server among others is a problem", async () => {
  const [{ settings }, [first, second]] = [storeAt(), freePorts(2)];
  const leader = await startAgent({ ...settings, ...serverAt(first) });
  const joining = { "raft.bootstrap": false, "raft.join_addresses": [`127.0.0.1:${first}`], "raft.node_id": "odd" };
  await startAgent({ ...settings, ...serverAt(second), ...joining, ...READ_ONLY });
  const { problems } = await untilBody(leader, "GET /backup/status", (body) => body.problems.length > 0);
  expect(problems).toMatchObject([{ server: "odd", message: expect.stringContaining("backup.read_only") }]);
});

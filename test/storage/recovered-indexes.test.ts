// A recovery from a survivor that lags: no index that a client has seen is used again.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { recoverDirectory } from "../../src/agent/index.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";

afterEach(stopAgents);

async function start(folder) {
  return startAgent({ data_dir: folder, "etcd.port": freePorts(1)[0] });
}

/** What each API tells a client that takes a lock. */
async function indexesOf(agent) {
  const { id } = (await agent.call("POST /sessions", { ttl: "1m" })).body;
  const token = (await agent.call(`PUT /kv/lock?acquire=${id}`, "held")).body.lock_index;
  const consul = await agent.call("GET /v1/kv/lock");
  const range = { method: "POST", body: JSON.stringify({ key: btoa("lock") }) };
  const etcd = await (await fetch(`${agent.etcd}/v3/kv/range`, range)).json();
  const seen = [consul.body[0].ModifyIndex, consul.headers.get("x-consul-index"), etcd.kvs[0].mod_revision];
  expect(seen.map(Number)).toEqual([token, token, token]);
  return token;
}

test.each([
  ["three million writes", async (agent) => [await agent.call("POST /cluster/advance-index?to=3000000")]],
  [
    "two restores",
    async ({ url }) => {
      const body = await (await fetch(`${url}/snapshot`)).bytes();
      const restore = async () => fetch(`${url}/snapshot`, { method: "PUT", body });
      return [await restore(), await restore()];
    },
  ],
])("indexes and fencing tokens keep rising if the survivor lags by as many indexes as %s", async (_, goOn) => {
  const [lost, survivor, to] = [temporaryFolder(), temporaryFolder(), join(temporaryFolder(), "new")];
  await (await start(lost)).stop();
  cpSync(lost, survivor, { recursive: true });
  const before = await start(lost);
  for (const { status } of await goOn(before)) expect(status).toBe(200);
  const lostToken = await indexesOf(before);
  await before.stop();
  expect((await recoverDirectory(survivor, to, { acceptLoss: false })).error).toBeUndefined();
  const after = await start(to);
  const token = await indexesOf(after);
  expect(token).toBeGreaterThan(lostToken);
  // The log itself now has such indexes.
  await after.stop();
  expect((await (await start(to)).call("GET /kv/lock?consistent")).body.modify_index).toBe(token);
});

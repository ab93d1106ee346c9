import { afterEach, expect, test } from "bun:test";
import { cleanUp } from "../../e2e/agent-process.ts";
import { requires } from "../../requires.ts";
import { untilLogged } from "../../until.ts";
import { startGoCase } from "./go-client.ts";
import { startServers } from "./three-servers.ts";

afterEach(cleanUp);

test.if(requires("go"))("a rolling restart fails no write, and ends no watch", async () => {
  const { cluster, stop, endpoints } = await startServers();
  const client = await startGoCase("write-until-eof", { endpoints: endpoints.join() });
  await untilLogged(client, "started");
  const leader = await cluster.leaderAt();
  for (const at of [(leader + 1) % 3, leader]) {
    await stop(at);
    await cluster.restart(at);
    await cluster.leaderAt();
  }
  expect(await client.finish()).toEqual({ ok: expect.any(Number), events: 6 });
});

test.if(requires("go"))("a write whose client gave up before there was a leader is never applied", async () => {
  const { cluster, endpoints } = await startServers();
  const leader = await cluster.leaderAt();
  const [left, other] = [(leader + 1) % 3, (leader + 2) % 3];
  await cluster.kill(other);
  await cluster.kill(leader);
  const client = await startGoCase("write-with-deadlines", { endpoints: endpoints[left], name: "k" });
  await untilLogged(client, "gave up");
  await cluster.restart(leader);
  await client.finish();
  const range = await fetch(`${endpoints[left]}/v3/kv/range`, { method: "POST", body: `{"key":"${btoa("k")}"}` });
  expect((await range.json()).kvs).toMatchObject([{ value: btoa("last"), version: "1" }]);
});

import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { call } from "../api/agent.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, KONSUL, startAgent, temporaryFolder } from "./agent-process.ts";
import { buildReleased, RELEASE_HISTORY } from "./released-build.ts";
import { expectSameState } from "./state-hashes.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

const save = async (url: string) => (await fetch(`${url}/snapshot`)).bytes();

test.if(requires(RELEASE_HISTORY))(
  "a backup of 0.3.0 is restored with its TTLs once the upgrade is final",
  async () => {
    const flags = ["--follower-writes=forward"];
    const { nodes, urls, restart } = await startThreeNodes(flags, undefined, buildReleased({ commit: "49935f7" }));
    const lead = async (at: number) =>
      until(`node-${at} leads`, async () => {
        await call(urls[at], "POST /cluster/transfer", { to: `node-${at}` });
        return (await call(urls[at], "GET /cluster/leader")).body.id === `node-${at}`;
      });
    const upgrade = async (at: number) => {
      await nodes[at].end("SIGKILL");
      await restart(at, KONSUL);
    };
    await call(urls[0], "PUT /kv/plain", "1");
    await call(urls[0], "PUT /kv/long?ttl=8000h", "1");
    const backup = await save(urls[0]);
    expect((await call(urls[0], "PUT /snapshot", backup)).body.keys).toBe(1);

    await upgrade(1);
    for (const leader of [0, 1]) {
      await lead(leader);
      const retried = async () => (await call(urls[1], "PUT /kv/a?ttl=1h", "1", { "Idempotency-Key": "job" })).body;
      expect(await retried()).toEqual({ ...(await retried()), message: "Stored" });
      expect((await call(urls[1], "PUT /v1/kv/a", "1")).body).toBe(true);
      await expectSameState(urls);
      const { body } = await call(urls[1], "PUT /snapshot", backup);
      expect(body).toMatchObject({ keys: 1, left_out: { expiring_keys: { count: 1, names: ["long"] } } });
      await call(urls[1], "PUT /kv/brief?ttl=1s", "1");
      for (const url of urls) await until("it expires", async () => (await call(url, "GET /kv/brief")).status === 404);
      await expectSameState(urls);
    }

    for (const at of [0, 2]) await upgrade(at);
    await until(
      "the version is raised",
      async () => (await call(urls[1], "POST /cluster/upgrade/finalize")).body.cluster_version >= 4,
    );
    await until("all know it", async () => (await call(urls[1], "GET /cluster/upgrade")).body.cluster_version >= 4);
    expect((await call(urls[1], "PUT /snapshot", backup)).body.keys).toBe(2);
    for (const url of urls) expect((await call(url, "GET /kv/long?consistent")).body).toHaveProperty("expires");
    await expectSameState(urls);
  },
);

test("konsul recover keeps keys with a TTL, and they expire afterwards", async () => {
  const [from, to] = ["from", "to"].map((name) => join(temporaryFolder(), name));
  const agent = await startAgent(["--data-dir", from, "--node-id=n"]);
  await call(agent.url, "PUT /kv/long?ttl=8000h", "1");
  await call(agent.url, "PUT /kv/short?ttl=5s", "1");
  await agent.end("SIGKILL");
  const recovered = await konsul(["recover", "--from", from, "--to", to, "--json"]);
  expect(JSON.parse(recovered.out)).toMatchObject({ keys: 2 });
  const { url } = await startAgent(["--data-dir", to, "--node-id=n"]);
  await until("the short one expires", async () => (await call(url, "GET /kv/short")).status === 404);
  expect((await call(url, "GET /kv/long")).body).toHaveProperty("expires");
});

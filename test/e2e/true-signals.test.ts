// Automation acts on each signal, with the default stabilization time. The tests mostly wait, so they overlap.
import { afterAll, expect, test } from "bun:test";
import { call } from "../api/agent.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, startAgent, type AgentProcess } from "./agent-process.ts";
import { joinFlag, site, startServers, statusOf, untilPut, untilVoters, untilWhole } from "./site.ts";

afterAll(cleanUp);

/** A younger cluster promotes at once. */
const YOUNG_MS = 65_000;
/** A busy machine must not make a server unhealthy, which would begin its stabilization time again. */
const THRESHOLD_MS = 3000;
const THRESHOLD = `--autopilot-last-contact-threshold=${THRESHOLD_MS}ms`;

async function pause({ child }: AgentProcess, ms: number) {
  child.kill("SIGSTOP");
  await Bun.sleep(ms);
  child.kill("SIGCONT");
}

test.concurrent("five servers with a floor of three restart in pairs, and cluster health reports the dead ones", async () => {
  const one = site(5);
  const start = async (at: number) => startAgent(one.joiningFlags(at, THRESHOLD));
  const servers = [];
  for (let at = 0; at < 5; at += 1) servers.push(await start(at));
  await untilWhole(one.urls);
  const url = one.urls[0];
  expect((await konsul(["cluster", "accept-size"], { url })).code).toBe(0);
  await Bun.sleep(YOUNG_MS);
  const health = async () => (await konsul(["cluster", "health"], { url })).code;
  await until("cluster health passes", health, { equals: 0 });

  await Promise.all([servers[3].end("SIGKILL"), servers[4].end("SIGTERM")]);
  await untilVoters([url], 3);
  expect(await health()).toBe(1);
  await Promise.all([start(3), start(4)]);
  await Promise.all([servers[1].end("SIGKILL"), servers[2].end("SIGKILL")]);
  await untilPut(url, "after");
}, 600_000);

test.concurrent("a successor that keeps pausing is ready only with the vote of the server that it replaces", async () => {
  const one = site(4);
  const flags = (at: number) => one.flags(at, "--bootstrap-expect=3", joinFlag(...one.peer.slice(0, 3)), THRESHOLD);
  const servers = await Promise.all([0, 1, 2].map(async (at) => startAgent(flags(at))));
  await untilWhole(one.urls.slice(0, 3));
  await Bun.sleep(YOUNG_MS);
  await servers[2].end("SIGKILL");
  const successor = await startAgent(flags(3), {}, { isReadyAwaited: false });
  await until("the successor has joined", async () => (await statusOf(one.urls[3])).nodes?.length, { equals: 4 });
  // It is never healthy for the stabilization time.
  await until("the successor is ready", async () => {
    await pause(successor, THRESHOLD_MS + 1000);
    await Bun.sleep(3000);
    return (await call(one.urls[3], "GET /health/ready")).status === 200;
  });
  await servers[1].end("SIGKILL");
  await untilPut(one.urls[0], "after");
}, 600_000);

test.concurrent("a restore at a follower that has missed the one before lowers no index", async () => {
  const one = site(3);
  const servers = await startServers(one);
  const leader = await untilWhole(one.urls);
  const [url, follower] = [one.urls[leader], (leader + 1) % 3];
  await untilPut(url, "a");
  const body = await (await fetch(`${url}/v1/snapshot`)).bytes();
  const restoreAt = async (at: string) => (await fetch(`${at}/v1/snapshot`, { method: "PUT", body })).status;
  const index = async () => (await call(url, "GET /kv/a?consistent")).body.modify_index;
  // The random part of the index hides the fault in half of the rounds.
  for (let round = 0; round < 8; round += 1) {
    servers[follower].child.kill("SIGSTOP");
    expect(await restoreAt(url)).toBe(200);
    const seen = await index();
    const late = restoreAt(one.urls[follower]);
    await Bun.sleep(200);
    servers[follower].child.kill("SIGCONT");
    // Consul's API reports a conflict as 500.
    expect([await late, Math.sign((await index()) - seen)]).toBeOneOf([
      [200, 1],
      [500, 0],
    ]);
  }
  await until(
    "the follower has caught up",
    async () => (await call(one.urls[follower], "GET /kv/a?consistent")).status,
    { equals: 200 },
  );
  expect(await restoreAt(one.urls[follower])).toBe(200);
});

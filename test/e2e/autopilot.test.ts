import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, konsul } from "./agent-process.ts";
import { site, startServers, untilWhole } from "./site.ts";

afterEach(cleanUp);

interface Status {
  readonly voters?: number;
  readonly healthy?: boolean | null;
  readonly failure_tolerance?: number;
  readonly servers?: readonly { readonly id: string; readonly healthy: boolean; readonly reasons: readonly string[] }[];
}

async function get(url: string, path: string): Promise<Status> {
  const answer = await fetch(`${url}${path}`).catch(() => undefined);
  const status: Status = answer?.status === 200 ? Object(await answer.json()) : {};
  return status;
}

test("a dead voter is seen, removed after its time, and never so that fewer than min_quorum are left", async () => {
  const one = site(4);
  const nodes = await startServers(one);
  const leader = await untilWhole(one.urls);
  const url = one.urls[leader];
  await until("the cluster is healthy", async () => (await get(url, "/cluster/autopilot/state")).healthy, {
    equals: true,
  });
  await until("one server may fail", async () => (await get(url, "/cluster/health")).failure_tolerance, { equals: 1 });
  const set = ["cluster", "autopilot", "set", "server_stabilization_time=1s", "dead_server_after=2s", "min_quorum=3"];
  // Sent to a follower: the settings belong to the cluster.
  expect((await konsul(set, { url: one.urls[(leader + 1) % 4] })).code).toBe(0);
  expect((await konsul(["cluster", "autopilot", "get"], { url })).out).toContain("2s");
  expect((await konsul(["cluster", "autopilot", "set", "colour=red"], { url })).code).toBe(1);
  const [first, second] = [(leader + 1) % 4, (leader + 2) % 4];
  await nodes[first]?.end("SIGKILL");
  const dead = await until(
    "the dead server is unhealthy",
    async () => (await get(url, "/cluster/autopilot/state")).servers?.find(({ id }) => id === `node-${first}`),
    { is: (server) => server?.healthy === false },
  );
  expect(dead.reasons.join()).toContain("not heard");
  expect((await konsul(["cluster", "autopilot", "state"], { url })).out).toContain("not heard");
  await until("three servers vote", async () => (await get(url, "/cluster/status")).voters, { equals: 3 });
  await until("the dead server is removed", async () => (await get(url, "/cluster/status")).nodes?.length, {
    equals: 3,
  });
  await nodes[second]?.end("SIGKILL");
  // Three nodes are left: the next dead one is not removed.
  const end = performance.now() + 7000;
  while (performance.now() < end) {
    expect((await get(url, "/cluster/status")).voters ?? 3).toBe(3);
    await Bun.sleep(200);
  }
  const write = await fetch(`${url}/kv/a`, { method: "PUT", body: "1" });
  expect(write.status).toBe(200);
}, 300_000);

import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { until, untilLogged } from "../until.ts";
import { cleanUp, konsul, startAgent, temporaryFolder, type AgentProcess } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { site, startServers, untilWhole } from "./site.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

type Status = {
  readonly voters: number;
  readonly state: string;
  readonly leader: { readonly id: string } | null;
  readonly cluster_id: string;
  readonly healthy_voters: number | null;
  readonly autopilot: { readonly healthy: boolean } | null;
  readonly partial?: boolean;
  readonly stats: { readonly last_snapshot_index: number };
};

async function status(node: AgentProcess): Promise<Status | undefined> {
  const answer = await fetch(`${node.url}/cluster/status`).catch(() => undefined);
  if (answer?.status !== 200) return undefined;
  const body: Status = Object(await answer.json());
  return body;
}

async function untilStatus(nodes: readonly AgentProcess[], isReached: (status: Status) => boolean): Promise<void> {
  for (const node of nodes) {
    await until("the node reports the expected status", () => status(node), {
      is: (found) => found !== undefined && isReached(found),
    });
  }
}

/** Writes to any node. Repeats after 503, and also after 504, as the value is the same. */
async function put(nodes: readonly AgentProcess[], key: string, value: string): Promise<number> {
  let tries = 0;
  return until(
    "a node decides the write",
    async () => {
      const { url } = nodes[tries++ % nodes.length];
      return (await fetch(`${url}/kv/${key}`, { method: "PUT", body: value }).catch(() => undefined))?.status;
    },
    { is: (code) => code !== undefined && code !== 503 && code !== 504 },
  );
}

describe("three nodes", () => {
  test("form one cluster, take writes and consistent reads on every node", async () => {
    const one = site(3);
    const nodes = await startServers(one);
    await untilStatus(nodes, ({ state }) => state === "healthy");
    expect(new Set(await Promise.all(nodes.map(async (node) => (await status(node))?.cluster_id))).size).toBe(1);
    for (const [at, node] of nodes.entries()) {
      const written = await fetch(`${node.url}/kv/from-${at}`, { method: "PUT", body: `value ${at}` });
      expect(written.status).toBe(200);
      for (const reader of nodes)
        expect(await (await fetch(`${reader.url}/kv/from-${at}?raw&consistent`)).text()).toBe(`value ${at}`);
    }
    const leader = await untilWhole(one.urls);
    const follower = nodes[(leader + 1) % 3];
    const written = await fetch(`${follower?.url}/kv/x?flags=1`, { method: "PUT", body: "x", redirect: "manual" });
    expect(written.status).toBe(200);
    expect((await konsul(["kv", "put", "by-cli", "v"], { url: follower?.url ?? "" })).code).toBe(0);
    // A follower may not know yet which releases the members run, so the leader's answer counts.
    const raise = await fetch(`${follower?.url}/cluster/upgrade/finalize`, { method: "POST", redirect: "manual" });
    expect([raise.status, (await raise.json()).message]).toEqual([200, "Nothing to raise"]);
    const snapshots = async (): Promise<readonly unknown[]> =>
      Promise.all(
        [nodes[leader], follower].map(async (node) => node && (await status(node))?.stats.last_snapshot_index),
      );
    expect(await snapshots()).toEqual([0, 0]);
    const url = follower?.url ?? "";
    const { index }: { readonly index?: number } = Object(
      JSON.parse((await konsul(["cluster", "snapshot", "--json"], { url })).out),
    );
    expect(index).toBeGreaterThan(0);
    expect(await snapshots()).toEqual([index, 0]);
    const own = await fetch(`${url}/cluster/snapshot?local`, { method: "POST", redirect: "manual" });
    expect(own.status).toBe(200);
    expect(await snapshots()).toEqual([index, Object(await own.json()).index]);
  });

  test("are seen the same on every node, and a node that can ask no leader says that it knows little", async () => {
    const one = site(3);
    const nodes = await startServers(one);
    const leader = await untilWhole(one.urls);
    const [asked, lost] = [nodes[(leader + 1) % 3], nodes[(leader + 2) % 3]];
    if (asked === undefined) throw new Error("there are three nodes");
    await untilStatus([asked], (seen) => seen.healthy_voters === 3 && seen.autopilot?.healthy === true);
    await lost?.end("SIGKILL");
    await untilStatus([asked], (seen) => seen.state === "degraded" && seen.healthy_voters === 2);
    const get = async (path: string): Promise<unknown> => (await fetch(`${asked.url}${path}`)).json();
    expect(await get("/cluster/status")).not.toHaveProperty("partial");
    expect(await get("/cluster/health")).toMatchObject({ state: "degraded", servers: { length: 3 } });
    expect(await get("/cluster/autopilot/state")).toMatchObject({ healthy: false, servers: { length: 3 } });
    expect(await get("/cluster/peers")).toMatchObject({
      peers: expect.arrayContaining([expect.objectContaining({ state: "unreachable" })]),
    });
    // The leader is connected but silent. No other node may wait longer than half a second for it.
    nodes[leader]?.child.kill("SIGSTOP");
    expect(await get("/cluster/status")).toMatchObject({
      partial: true,
      state: expect.not.stringMatching("^healthy$"),
    });
    await nodes[leader]?.end("SIGKILL");
    await untilStatus([asked], (seen) => seen.state === "unavailable" && seen.partial === true && seen.leader === null);
    expect(await get("/cluster/peers")).toMatchObject({ partial: true });
  });

  test("hand leadership over when the leader is told to stop", async () => {
    const one = site(3);
    const nodes = await startServers(one);
    const leader = await untilWhole(one.urls);
    expect(await nodes[leader]?.end("SIGTERM")).toBe(0);
    const rest = nodes.filter((_, at) => at !== leader);
    expect(await put(rest, "after", "x")).toBe(200);
    await untilStatus(rest, (found) => found.leader !== null && found.leader.id !== `node-${leader}`);
  });

  test("all stop and all come back: nothing is lost", async () => {
    const one = site(3);
    const nodes = await startServers(one);
    for (let at = 0; at < 30; at += 1) expect(await put(nodes, `k${at}`, String(at))).toBe(200);
    await Promise.all(nodes.map(async (node) => node.end("SIGKILL")));
    const again = await Promise.all([0, 1, 2].map(async (at) => startAgent(one.joiningFlags(at))));
    for (let at = 0; at < 30; at += 1)
      expect(await (await fetch(`${again[at % 3]?.url}/kv/k${at}?raw&consistent`)).text()).toBe(String(at));
  });
});

test("a node with a wrong token is not let in, and the cluster does not notice", async () => {
  const folder = temporaryFolder();
  const [http = 0, peer = 0, other = 0] = freePorts(3);
  const first = await startAgent([
    "--port",
    String(http),
    "--data-dir",
    join(folder, "a"),
    "--raft-bind-addr",
    `127.0.0.1:${peer}`,
    "--bootstrap",
    "--join-token",
    "right",
  ]);
  const second = Bun.spawn(
    [
      process.env["KONSUL_BIN"] ?? "dist/konsul",
      "agent",
      "--port",
      "0",
      "--data-dir",
      join(folder, "b"),
      "--raft-bind-addr",
      `127.0.0.1:${other}`,
      "--join",
      `127.0.0.1:${peer}`,
      "--join-token",
      "wrong",
    ],
    { stdout: "ignore", stderr: "ignore" },
  );
  await untilLogged(first, "join token");
  second.kill("SIGKILL");
  await second.exited;
  expect(await status(first)).toMatchObject({ voters: 1, state: "healthy" });
  const metrics = await (await fetch(`${first.url}/metrics`)).text();
  // Either side may judge the other's proof first. That side names the token; the other one is told.
  expect(/^konsul_peer_rejected_total\{reason="(?:token|refused-by-peer)"\} [1-9]/m.test(metrics)).toBe(true);
});

test("a node whose HTTP port the system chose tells the others which one it is", async () => {
  const folder = temporaryFolder();
  const [first = 0, second = 0] = freePorts(2);
  const start = async (id: string, peer: number, how: string): Promise<AgentProcess> =>
    startAgent([
      "--port=0",
      `--node-id=${id}`,
      `--data-dir=${join(folder, id)}`,
      `--raft-bind-addr=127.0.0.1:${peer}`,
      "--follower-writes=redirect",
      how,
    ]);
  const leader = await start("a", first, "--bootstrap");
  const follower = await start("b", second, `--join=127.0.0.1:${first}`);
  const sent = await fetch(`${follower.url}/kv/k`, { method: "PUT", body: "1", redirect: "manual" });
  expect([sent.status, sent.headers.get("Location")]).toEqual([307, `${leader.url}/kv/k`]);
  // The node chooses it anew at each start.
  await leader.end("SIGTERM");
  const again = await start("a", first, "--bootstrap");
  const addresses = async (): Promise<readonly string[]> => {
    const { peers }: { readonly peers: readonly { readonly http_address: string }[] } = Object(
      await (await fetch(`${follower.url}/cluster/peers`)).json(),
    );
    return peers.map(({ http_address }) => `http://${http_address}`).toSorted();
  };
  const wanted = [again.url, follower.url].toSorted();
  await until("the addresses are updated", async () => String(await addresses()), { equals: String(wanted) });
});

test("a node that is started again gives no answer from before it ended", async () => {
  const { followers, urls, restart } = await startThreeNodes();
  const [node] = followers;
  const at = urls.findIndex((url) => url === node.url);
  // The node's state begins at its start, and all later changes come from the log.
  expect((await fetch(`${node.url}/cluster/snapshot?local`, { method: "POST" })).status).toBe(200);
  expect((await fetch(`${node.url}/kv/k`, { method: "PUT", body: "v" })).status).toBe(200);
  expect((await fetch(`${node.url}/kv/k?raw&consistent`)).status).toBe(200);
  await node.end("SIGKILL");
  const started = restart(at);
  const seen = new Set<number>();
  const read = async () => seen.add((await fetch(`${node.url}/kv/k`).catch(() => undefined))?.status ?? 0);
  await until("a read succeeds", read, { is: () => seen.has(200), everyMs: 0 });
  await started;
  // Until the node is back in its cluster it refuses requests. It never answers that the key does not exist.
  expect(seen.has(404)).toBe(false);
}, 300_000);

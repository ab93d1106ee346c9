import { mkdirSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp } from "./agent-process.ts";
import { ipOf, loopbackHosts } from "./loopback-hosts.ts";
import { statusOf, untilPut } from "./site.ts";
import { missingOf, startWriters } from "./steady-writers.ts";

afterEach(cleanUp);

const ALL = [0, 1, 2];
const REMOVED = "This node was removed from the cluster";

async function startCluster(flagsOf: (at: number) => readonly string[]) {
  const hosts = loopbackHosts();
  const start = async (at: number) => hosts.consul(at, ...flagsOf(at));
  const servers = await Promise.all(ALL.map(start));
  await hosts.untilWhole(ALL);
  /** Like `ExecStop=consul leave`, after which the service manager sends its signal. */
  const leave = async (at: number, signal: "SIGTERM" | "SIGKILL" = "SIGTERM") => {
    const request = async () => (await fetch(`${hosts.url(at)}/v1/agent/leave`, { method: "PUT" })).status;
    await until("the server has left", request, { equals: 200 });
    await servers[at].end(signal);
  };
  const raftDirectories = (at: number) =>
    readdirSync(hosts.dataDir(at))
      .filter((name) => name.startsWith("raft"))
      .toSorted();
  return { ...hosts, servers, start, leave, raftDirectories };
}

const expectingThree = () => ["-bootstrap-expect=3", ...ALL.map((at) => `-retry-join=${ipOf(at)}`)];

describe.if(requires("linux"))("under consul agent", () => {
  test("a rolling restart with consul leave ends with three voters, every write, and one copy each", async () => {
    const { servers, start, leave, url, untilWhole, dataDir, raftDirectories } = await startCluster(expectingThree);
    // After a resync this recent, another one would have to wait.
    const quarantined = `raft.untrusted-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
    mkdirSync(join(dataDir(0), quarantined));
    const stopWriters = startWriters(ALL.map(url), 2, { pauseMs: 20 });
    for (const at of [0, 1, 2, 0]) {
      await leave(at, at === 1 ? "SIGKILL" : "SIGTERM");
      const stopped = servers[at];
      servers[at] = await start(at);
      await untilLogged(servers[at], "Listening");
      expect(servers[at].log()).not.toContain(REMOVED);
      expect(stopped.log()).not.toContain("Stopping at once");
      await untilWhole(ALL);
    }
    const report = await stopWriters();
    expect(report.written.size).toBeGreaterThan(0);
    expect(await missingOf(report, url(0))).toEqual([]);
    expect(raftDirectories(0)).toEqual(["raft", "raft.left", quarantined]);
  });

  test("after all have left, a server with -bootstrap keeps its directory and waits for the last voter", async () => {
    const { start, leave, url, untilWhole, raftDirectories } = await startCluster((at) => [
      at === 0 ? "-bootstrap" : `-retry-join=${ipOf(0)}`,
    ]);
    await untilPut(url(0), "kept");
    for (const at of ALL) {
      await untilWhole(ALL.slice(at));
      await leave(at);
    }
    await untilLogged(await start(0), "Cannot join the cluster yet");
    expect(raftDirectories(0)).toEqual(["raft"]);
    await Promise.all([1, 2].map(start));
    await untilWhole(ALL);
    expect(await (await fetch(`${url(0)}/kv/kept?raw&consistent`)).text()).toBe("kept");
    expect(raftDirectories(2)).toEqual(["raft"]);
  });

  test("a server stays out under konsul agent, after a removal, and while a successor has its address", async () => {
    const { servers, start, leave, konsul, url, untilWhole, dataDir } = await startCluster(expectingThree);
    await leave(2);
    const native = await konsul(2, "--raft");
    await untilLogged(native, REMOVED);
    await native.end("SIGKILL");

    const before = (await statusOf(url(0))).nodes.map(({ id }) => id);
    renameSync(dataDir(2), dataDir(8));
    const successor = await start(2);
    await untilWhole(ALL);
    const successorId = (await statusOf(url(0))).nodes.find(({ id }) => !before.includes(id)).id;
    await successor.end("SIGKILL");
    renameSync(dataDir(2), dataDir(9));
    renameSync(dataDir(8), dataDir(2));
    servers[2] = await start(2);
    await untilLogged(servers[2], `the member ${successorId} `);

    const remove = async (id: string) => {
      const request = async () => (await fetch(`${url(0)}/cluster/leave/${id}`, { method: "DELETE" })).status;
      await until("the member is removed", request, { equals: 200 });
    };
    await remove(successorId);
    await untilWhole(ALL);
    await remove((await statusOf(url(0))).nodes.find(({ id }) => !before.includes(id)).id);
    await untilLogged(servers[2], "This node is removed");
    await servers[2].end("SIGTERM");
    await untilLogged(await start(2), REMOVED);
  });
});

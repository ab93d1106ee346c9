import { renameSync } from "node:fs";
import { afterEach, describe, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp } from "./agent-process.ts";
import { ipOf, loopbackHosts, NAME } from "./loopback-hosts.ts";
import { statusOf, untilPut } from "./site.ts";
import { missingOf, startWriters } from "./steady-writers.ts";

afterEach(cleanUp);

const OLD = [3, 4, 5];
const NEW = [0, 1, 2];

async function clusterAt(url: string) {
  return until("the server has a cluster", async () => (await statusOf(url)).cluster_id);
}

describe.if(requires("permission to mount"))("behind one join name", () => {
  test("three new servers of consul agent join the old ones, under writes", async () => {
    const { consul, setName, untilWhole, url } = loopbackHosts();
    const start = async (at: number) => consul(at, "-bootstrap-expect=3", `-retry-join=${NAME}`);
    setName(OLD.map(ipOf));
    await Promise.all(OLD.map(start));
    await untilWhole(OLD);
    const cluster = await clusterAt(url(3));
    const stopWriters = startWriters(OLD.map(url), 2, { pauseMs: 20 });
    setName([...NEW, ...OLD].map(ipOf));
    await Promise.all(NEW.map(start));
    for (const at of NEW) expect(await clusterAt(url(at))).toBe(cluster);
    await untilWhole([...NEW, ...OLD]);
    const report = await stopWriters();
    expect(report.written.size).toBeGreaterThan(0);
    expect(await missingOf(report, url(0))).toEqual([]);
  });

  test("servers of konsul agent form a cluster, and find each other again at new addresses", async () => {
    const { dataDir, konsul, peerPort, setName, untilWhole, url } = loopbackHosts();
    const start = async (at: number) => konsul(at, "--bootstrap-expect=3", `--join=${NAME}:${peerPort}`);
    setName(["::1", ipOf(9), ...OLD.map(ipOf)]);
    const servers = await Promise.all(OLD.map(start));
    await untilWhole(OLD);
    await Promise.all(servers.map(async (server) => server.end("SIGKILL")));
    // The first address of the name leads to an empty server, which only joins.
    setName([0, 1, 2].map(ipOf));
    await untilLogged(await konsul(0, `--join=${NAME}:${peerPort}`), "Cannot join the cluster yet");
    for (const at of [1, 2]) renameSync(dataDir(OLD[at]), dataDir(at));
    await Promise.all([1, 2].map(start));
    await untilPut(url(1), "moved");
    expect(await clusterAt(url(0))).toBe(await clusterAt(url(1)));
  });

  test("three of six servers wait for a fourth", async () => {
    const { consul, setName, untilWhole } = loopbackHosts();
    const start = async (at: number) => consul(at, "-bootstrap-expect=3", `-retry-join=${NAME}`);
    setName([...NEW, ...OLD].map(ipOf));
    for (const at of [0, 1]) await untilLogged(await start(at), "Waiting for 3 empty nodes");
    await untilLogged(await start(2), "more join addresses must respond");
    await start(3);
    await untilWhole([0, 1, 2, 3]);
  });
});

test.if(requires("linux"))("the only server with bootstrap_expect says that every server needs it", async () => {
  const { consul } = loopbackHosts();
  await consul(1, `-retry-join=${ipOf(0)}`);
  await untilLogged(await consul(0, "-bootstrap-expect=2"), "found 1; every server needs the same bootstrap_expect");
});

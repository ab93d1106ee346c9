// A server loses its disk, and is reinstalled with another release than the voters run.
import { rmSync } from "node:fs";
import { afterEach, test } from "bun:test";
import { SOON_MISSED, startCluster, stopAgents } from "../api/agent.ts";
import { untilSizeIsStored } from "../api/stored-size.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL, konsul, startAgent, temporaryFolder } from "./agent-process.ts";
import { buildReleased, RELEASE_HISTORY } from "./released-build.ts";
import { statusOf } from "./site.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(async () => {
  await stopAgents();
  await cleanUp();
});

async function untilHealthy(url: string, releases: number) {
  await until("three servers vote", () => statusOf(url), {
    is: ({ state, failure_tolerance: tolerance, nodes }) =>
      state === "healthy" && tolerance === 1 && new Set(nodes.map(({ version }) => version)).size === releases,
  });
}

test("a replacement of a newer release becomes a voter", async () => {
  // Agents that run from the sources have a lower version than any build.
  const { nodes, leader, followers, peers } = await startCluster(SOON_MISSED);
  const lost = nodes.indexOf(followers[0]);
  await untilSizeIsStored(leader.url);
  await followers[0].stop();
  const own = [`--node-id=node-${lost}`, `--raft-bind-addr=${peers[lost]}`, `--data-dir=${temporaryFolder()}`];
  await startAgent([...own, "--port=0", "--join-token=secret", `--join=${peers[nodes.indexOf(leader)]}`]);
  await untilHealthy(leader.url, 2);
});

test.if(requires(RELEASE_HISTORY))("a replacement of an older release becomes a voter", async () => {
  const older = buildReleased();
  const { nodes, urls, restart, folderOf } = await startThreeNodes([], undefined, older);
  await nodes[0].end("SIGTERM");
  await restart(0, KONSUL);
  await nodes[1].end("SIGTERM");
  await restart(1, KONSUL);
  await until(
    "an upgraded server leads",
    async () => (await konsul(["cluster", "transfer", "--to=node-0"], { url: urls[0] })).code === 0,
  );
  await untilSizeIsStored(urls[0]);
  await nodes[2].end("SIGKILL");
  rmSync(folderOf(2), { recursive: true });
  await restart(2, older);
  await untilHealthy(urls[0], 2);
});

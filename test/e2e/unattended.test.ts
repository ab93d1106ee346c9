// Automation that only starts and stops servers, and waits for /health/ready. The tests mostly wait, so they overlap.
import { afterAll, expect, test } from "bun:test";
import { call } from "../api/agent.ts";
import { until } from "../until.ts";
import { cleanUp, startAgent } from "./agent-process.ts";
import { joinFlag, site, untilWhole } from "./site.ts";
import { missingOf, startWriters } from "./steady-writers.ts";

afterAll(cleanUp);

/** A younger cluster promotes at once. */
const YOUNG_MS = 65_000;
/** A busy machine must not make a server unhealthy, which would begin its stabilization time again. */
const PATIENT = "--autopilot-last-contact-threshold=5s";

async function threeOfSix(...flags: string[]) {
  const one = site(6);
  const start = async (at: number) => {
    const join = joinFlag(...one.peer.slice(Math.max(0, at - 2)).slice(0, 3));
    return startAgent(one.flags(at, "--bootstrap-expect=3", join, PATIENT, ...flags));
  };
  const servers = await Promise.all([0, 1, 2].map(start));
  await untilWhole(one.urls.slice(0, 3));
  return { urls: one.urls, servers, start };
}

async function expectHealthy(urls: readonly string[], endWriters: ReturnType<typeof startWriters>) {
  await untilWhole(urls);
  await until("the cluster is healthy", async () => (await call(urls[0], "GET /cluster/status")).body.state, {
    equals: "healthy",
  });
  const report = await endWriters();
  expect(report.written.size).toBeGreaterThan(0);
  expect(await missingOf(report, urls[0])).toEqual([]);
}

test.concurrent.each(["before", "after"])(
  "all servers are replaced, and each stops %s its successor starts",
  async (order) => {
    const { urls, servers, start } = await threeOfSix();
    const endWriters = startWriters(urls, 1, { pauseMs: 300 });
    await Bun.sleep(YOUNG_MS);
    for (const [at, server] of servers.entries()) {
      const signal = at === 1 ? "SIGKILL" : "SIGTERM";
      if (order === "before") await server.end(signal);
      await start(3 + at);
      if (order === "after") await server.end(signal);
    }
    await expectHealthy(urls.slice(3), endWriters);
    await until(
      "the advice is not to restart the old servers",
      async () => (await call(urls[3], "GET /cluster/attention")).text,
      { is: (text) => text.includes("leave it stopped") && !text.includes("Restart it") },
    );
  },
  600_000,
);

test.concurrent("one of three servers returns with its data after dead_server_after", async () => {
  const { urls, servers, start } = await threeOfSix("--autopilot-dead-server-after=10s");
  const endWriters = startWriters(urls.slice(0, 3), 1, { pauseMs: 300 });
  await servers[2].end("SIGKILL");
  await Bun.sleep(30_000);
  await start(2);
  await expectHealthy(urls.slice(0, 3), endWriters);
});

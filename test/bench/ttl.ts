import { KONSUL } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { median, say, spread, type Bench } from "./bench.ts";
import { record } from "./history.ts";
import { startClientAgent, startKonsulCluster } from "./konsul-cluster.ts";
import { rounds } from "./options.ts";
import { BASELINE } from "./rivals.ts";
import { sent } from "./systems.ts";

const TTL_MS = 1000;
/** Long enough for a keeper without a TTL to fall asleep. */
const CALM_MS = 500;
const POLL_MS = 10;

/** How long after its TTL something expires, if it is the only thing that has one. */
export const ttl: Bench = {
  name: "ttl",
  summary: "delay of the expiry of a session and of TTL checks in a cluster at rest; BASELINE=another executable",
  run: async () => {
    const [own, baseline] = await Promise.all([
      measure(KONSUL),
      BASELINE === undefined ? undefined : measure(BASELINE),
    ]);
    for (const [row, delays] of Object.entries(own)) {
      const compared = baseline === undefined ? "" : `, baseline ${spread(baseline[row])}`;
      say(`ttl, ${row}, ms after the TTL: konsul ${spread(delays)}${compared}`);
    }
    record("ttl", Object.fromEntries(Object.entries(own).map(([row, delays]) => [row, median(delays)])));
  },
};

async function measure(executable: string): Promise<Record<string, readonly number[]>> {
  const cluster = await startKonsulCluster([], executable);
  const agent = await startClientAgent(cluster, 1, freePorts(1)[0]);
  const leader = await cluster.leader();
  const [session, atLeader, atAgent] = await Promise.all([
    delaysOf(async () => expireSession(leader)),
    delaysOf(async () => expireCheck(leader)),
    delaysOf(async () => expireCheck(agent.url)),
  ]);
  return { session, "check at the leader": atLeader, "check at a client agent": atAgent };
}

/** The rounds begin at evenly spread phases of the keepers' period. */
async function delaysOf(expire: () => Promise<number>): Promise<readonly number[]> {
  const delays: number[] = [];
  const count = rounds(10);
  for (let round = 0; round < count; round += 1) {
    await Bun.sleep(CALM_MS + (200 * round) / count);
    delays.push((await expire()) - TTL_MS);
  }
  return delays;
}

async function expireSession(url: string): Promise<number> {
  const began = performance.now();
  const { id } = await sent(`${url}/sessions`, { ttl: `${TTL_MS}ms` }, {});
  return msUntil(began, async () => (await fetch(`${url}/sessions/${id}`)).status === 404);
}

async function expireCheck(url: string): Promise<number> {
  const check = { Name: "timed", TTL: `${TTL_MS}ms`, Status: "passing" };
  const began = performance.now();
  await fetch(`${url}/v1/agent/check/register`, { method: "PUT", body: JSON.stringify(check) });
  const tookMs = await msUntil(
    began,
    async () => (await sent(`${url}/v1/agent/checks`, undefined, {}, "GET")).timed.Status === "critical",
  );
  await fetch(`${url}/v1/agent/check/deregister/timed`, { method: "PUT" });
  return tookMs;
}

async function msUntil(began: number, hasExpired: () => Promise<boolean>): Promise<number> {
  for (const deadline = began + 30 * TTL_MS; performance.now() < deadline; await Bun.sleep(POLL_MS))
    if (await hasExpired()) return performance.now() - began;
  throw new Error("A TTL did not expire");
}

import { readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { median, say, spread, type Bench } from "./bench.ts";
import { record } from "./history.ts";
import { rounds, seconds, setting } from "./options.ts";
import type { Running } from "./running.ts";
import { konsulSystem, sent } from "./systems.ts";

const KEYS = setting("KEYS", 300_000);
const WRITERS = 64;
const EVERY_MS = 5;

interface Outage {
  /** The longest time between two successful writes. */
  readonly gapMs: number;
  /** The most CPU time that a server's main thread used between two responses. It is an upper bound of the pause. */
  readonly pauseMs: number;
  readonly elections: number;
}

/** A change of the leader in a cluster that has many leases to time. */
export const newLeader: Bench = {
  name: "new-leader",
  summary:
    "time without a write, and longest pause in CPU time, after a transfer and after SIGKILL of the leader, " +
    "without and with keys that have a TTL; KEYS=300000",
  run: async () => {
    const cluster = await konsulSystem.start();
    try {
      await measure(cluster, 0);
      await fill(await cluster.leader());
      await measure(cluster, KEYS);
    } finally {
      await cluster.stop();
    }
  },
};

async function fill(url: string): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < KEYS) await sent(`${url}/kv/ttl/${next++}?ttl=24h`, { value: "v" }, {}, "PUT");
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

async function measure(cluster: Running, keys: number): Promise<void> {
  for (const how of ["transfer", "kill"] as const) {
    const outages: Outage[] = [];
    for (let round = 0; round < rounds(3); round += 1) outages.push(await changeLeader(cluster, how, seconds(10)));
    const gaps = outages.map(({ gapMs }) => gapMs);
    const pauses = outages.map(({ pauseMs }) => pauseMs);
    const elections = outages.map((outage) => outage.elections).join(", ");
    say(`new-leader, ${keys} keys, ${how}: ${spread(gaps)} ms without a write; load ${loadavg()[0]}`);
    say(`  longest pause ${spread(pauses)} ms of CPU time (aim: 150), elections ${elections}`);
    record("new-leader", { keys, configuration: how, gapMs: median(gaps), pauseMs: median(pauses) });
  }
}

/** Observes the other servers for `durationS`, because a new leader may pause only after its first writes. */
async function changeLeader(cluster: Running, how: "transfer" | "kill", durationS: number): Promise<Outage> {
  const leader = await cluster.leaderAt();
  const term = await cluster.term();
  const alive = [0, 1, 2].filter((at) => how === "transfer" || at !== leader);
  const endsAt = performance.now() + durationS * 1000;
  const [gapMs, pauses] = await Promise.all([
    longestGap(cluster, leader, endsAt),
    Promise.all(alive.map(async (at) => longestPause(cluster, at, endsAt))),
    how === "kill" ? cluster.kill(leader) : sent(`${cluster.urls[leader]}/cluster/transfer`, {}, {}),
  ]);
  if (how === "kill") await cluster.restart(leader);
  return { gapMs, pauseMs: Math.max(...pauses), elections: (await cluster.term()) - term };
}

/** One client at each follower writes, until a write has succeeded after `endsAt`. */
async function longestGap(cluster: Running, leader: number, endsAt: number): Promise<number> {
  let writtenAt = performance.now();
  let longestMs = 0;
  const write = async (url: string): Promise<void> => {
    for (; writtenAt < endsAt; await Bun.sleep(EVERY_MS)) {
      if (performance.now() > endsAt + 60_000) throw new Error("The cluster takes no writes");
      if (!(await konsulSystem.put(url))) continue;
      longestMs = Math.max(longestMs, performance.now() - writtenAt);
      writtenAt = performance.now();
    }
  };
  await Promise.all(cluster.urls.filter((_, at) => at !== leader).map(write));
  return longestMs;
}

async function longestPause(cluster: Running, at: number, endsAt: number): Promise<number> {
  const cpuMs = (): number => Number.parseInt(readFileSync(`/proc/${cluster.pidOf(at)}/schedstat`, "utf8"), 10) / 1e6;
  let longestMs = 0;
  while (performance.now() < endsAt) {
    const beforeMs = cpuMs();
    await Bun.sleep(EVERY_MS);
    await (await fetch(`${cluster.urls[at]}/health/live`)).arrayBuffer();
    longestMs = Math.max(longestMs, cpuMs() - beforeMs);
  }
  return longestMs;
}

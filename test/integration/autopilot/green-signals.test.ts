// Each signal against its consequence: whenever it is green, the stop that it permits keeps the quorum.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import type { Prng } from "../../../src/base/index.ts";
import { drawCluster, drawPauses, forEachSeed, formed, RELEASES, SEEDS_MS_MAX } from "./draw.ts";
import { POLL_MS, type ModelCluster, type Server } from "./model-cluster.ts";
import { askLeader, LAST_CONTACT_MS_MAX } from "./signals.ts";

const [, SAME] = RELEASES;

/** The cases in which a green signal may be false, by the words with which `guarantees.md` begins each. */
const EXCEPTIONS: Record<string, { signals: RegExp; applies: (cluster: ModelCluster) => boolean }> = {
  "A server has just frozen": {
    signals: /^cluster/,
    applies: (cluster) =>
      cluster.servers.some(
        (one) => one.isRunning && !cluster.works(one) && cluster.now - one.heardAt <= LAST_CONTACT_MS_MAX,
      ),
  },
  "A server is frozen, cut off or slow while it runs": {
    signals: /^ready/,
    applies: ({ servers, now }) =>
      servers.some((one) => !one.isVoter && one.pauses.some(({ to }) => now < to + 30_000)),
  },
  "The cluster has just grown": {
    signals: /^(ready, after a second restart|cluster health|cluster wait)$/,
    applies: ({ servers, expected }) => expected < servers.length,
  },
};

/** The signals that are green although the stop that they permit would end the quorum. */
async function falseSignals(cluster: ModelCluster, hasRestartedTwice: boolean): Promise<string[]> {
  if (cluster.leader === undefined) return [];
  const { servers, voters } = cluster;
  const working = voters.filter((one) => cluster.works(one));
  const survives = (losses: number) => 2 * (working.length - losses) > voters.length;
  const tolerated = Math.floor((servers.length - 1) / 2);
  const areAllUp = servers.every((one) => cluster.works(one));
  const { health, wait, canStop } = await askLeader(cluster);
  const ready = hasRestartedTwice ? "ready, after a second restart" : "ready";
  const signals: [name: string, isGreen: () => boolean, isTrue: boolean][] = [
    [ready, () => areAllUp && servers.every(({ isReady }) => isReady), survives(tolerated)],
    ["cluster health", () => health, areAllUp && survives(1)],
    ["cluster wait", wait, survives(tolerated)],
    ["cluster wait --voters", () => wait("voters", servers.length), survives(tolerated)],
    ...[1, 2, 3].map((n) => ["cluster wait --failure-tolerance", () => wait("failure-tolerance", n), survives(n)]),
    ...servers.map((one) => ["cluster can-stop", () => canStop(one), survives(working.includes(one) ? 1 : 0)]),
  ];
  const excused = Object.values(EXCEPTIONS).filter(({ applies }) => applies(cluster));
  return signals
    .filter(([name, isGreen, isTrue]) => !isTrue && isGreen() && !excused.some((one) => one.signals.test(name)))
    .map(([name]) => name);
}

function drawGrownCluster(prng: Prng) {
  const count = prng.pick([5, 7]);
  const cluster = formed(3, { bootstrapExpect: prng.pick([0, 3]), minQuorum: prng.pick([0, 1, 3, 5, count]) });
  while (cluster.servers.length < count) cluster.untilReady(cluster.add(SAME));
  cluster.run(prng.pick([0, 700_000]));
  return cluster;
}

/** Restarts as many servers as the cluster tolerates, and waits for their probes. */
async function restartSome(cluster: ModelCluster, prng: Prng) {
  let hasRestartedTwice = false;
  const run = async (isOver: () => boolean) => {
    do {
      cluster.run(POLL_MS);
      const signals = await falseSignals(cluster, hasRestartedTwice);
      if (signals.length > 0) throw new Error(`false: ${signals.join("; ")}`);
    } while (!isOver());
  };
  const runFor = async (ms: number, end = cluster.now + ms) => run(() => cluster.now >= end);
  const ranked = cluster.servers.map((server) => ({ server, rank: prng.float() })).toSorted((a, b) => a.rank - b.rank);
  const away: Server[] = ranked.slice(0, Math.floor((ranked.length - 1) / 2)).map(({ server }) => server);
  const awayMs = prng.pick([1000, prng.between(9000, 14_000), 18_000]);
  const frozen = prng.chance(0.15) ? away.splice(0, 1) : [];
  for (const server of frozen) server.pauses.push({ from: cluster.now, to: cluster.now + awayMs });
  for (const server of away) server.isRunning = false;
  await runFor(awayMs);
  if (prng.chance(0.2)) cluster.electionAt = cluster.now + prng.between(0, 12_000);
  for (const server of away) {
    cluster.restart(server);
    if (prng.chance(0.1)) drawPauses(cluster, server, prng);
    if (prng.chance(0.5)) await runFor(prng.between(0, 5000));
    if (!prng.chance(0.2)) continue;
    hasRestartedTwice = true;
    cluster.restart(server);
  }
  await run(() => cluster.leader !== undefined && away.every(({ isReady }) => isReady));
  // After an exception, only the commands are a safe gate.
  if (Object.values(EXCEPTIONS).some(({ applies }) => applies(cluster)) && !away.every(({ isVoter }) => isVoter))
    await runFor(45_000);
  else if (frozen.length > 0) await runFor(15_000);
}

test(
  "while servers restart in groups, every green signal is true",
  async () => {
    await forEachSeed(async (prng) => {
      const cluster = prng.chance(0.4) ? drawGrownCluster(prng) : drawCluster(prng);
      for (let round = 0; round < 2; round += 1) await restartSome(cluster, prng);
      cluster.run(60_000);
      const { health, wait, canStop } = await askLeader(cluster);
      expect([health, wait(), cluster.servers.every(canStop)]).toEqual([true, true, true]);
    });
  },
  SEEDS_MS_MAX,
);

test("cluster health passes after a replacement, and after the removal of a dead voter", async () => {
  const cluster = formed(5, { minQuorum: 3 });
  cluster.voters[4].isRunning = false;
  cluster.untilReady(cluster.add(SAME));
  cluster.run(15_000);
  expect((await askLeader(cluster)).health).toBe(true);
  cluster.voters[3].isRunning = false;
  cluster.run(15_000);
  expect((await askLeader(cluster)).health).toBe(false);
  cluster.settle();
  expect([cluster.voters.length, cluster.expected, (await askLeader(cluster)).health]).toEqual([4, 5, true]);
});

test.each(Object.keys(EXCEPTIONS))("the manual states the exception: %s", (exception) => {
  const page = readFileSync(join(import.meta.dir, "../../../docs/reference/guarantees.md"), "utf8");
  expect(page.includes(`- **${exception}**`)).toBe(true);
});

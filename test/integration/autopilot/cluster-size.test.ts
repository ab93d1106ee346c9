import { expect, test } from "bun:test";
import type { Prng } from "../../../src/base/index.ts";
import { drawCluster, drawPauses, forEachSeed, formed, RELEASES, SEEDS_MS_MAX } from "./draw.ts";
import { DEFAULTS, ModelCluster, type Server } from "./model-cluster.ts";

const [, SAME, NEWER] = RELEASES;

const idsOf = (servers: readonly Server[]) => servers.map(({ id }) => id);
const stop = (server: Server) => void (server.isRunning = false);

/** What automation can do: it starts and stops servers, and waits for the probe. */
function automationOf(cluster: ModelCluster, prng: Prng) {
  const release = prng.pick(RELEASES);
  const pause = () => cluster.run(prng.pick([0, 0, prng.between(0, 30_000), 120_000]));
  const startFor = (...old: Server[]) => {
    pause();
    if (prng.chance(0.3)) cluster.electionAt = cluster.now + prng.between(0, 20_000);
    const started = old.map(({ zone }) => cluster.add(release, zone));
    for (const server of started) if (prng.chance(0.5)) drawPauses(cluster, server, prng);
    for (const server of started) cluster.untilReady(server);
    // A voter that pauses during the next replacement is a second failure, which the guarantee excludes.
    for (const server of started) if (server.isVoter) server.pauses = [];
    cluster.electionAt = Infinity;
    pause();
    return started;
  };
  const old = cluster.voters.map((server) => ({ server, rank: prng.float() })).toSorted((a, b) => a.rank - b.rank);
  return { cluster, release, startFor, old: old.map(({ server }) => server) };
}

const HABITS: Record<string, (automation: ReturnType<typeof automationOf>) => void> = {
  "stop a server, then start its successor": ({ old, startFor }) => {
    for (const server of old) {
      stop(server);
      startFor(server);
    }
  },
  "start a successor, then stop its server": ({ old, startFor }) => {
    for (const server of old) {
      startFor(server);
      stop(server);
    }
  },
  "wipe each server in place": ({ cluster, old, startFor }) => {
    for (const server of old) {
      cluster.drop(server);
      startFor(server);
    }
  },
  "start all successors, then stop the servers 30 s apart": ({ cluster, old, startFor }) => {
    startFor(...old);
    for (const server of old) {
      stop(server);
      cluster.run(30_000);
    }
  },
  "a successor crashes too": ({ old: [server], startFor }) => {
    stop(server);
    startFor(server).forEach(stop);
    startFor(server);
  },
  "a replaced server returns for a minute": ({ cluster, old: [server], startFor }) => {
    stop(server);
    startFor(server);
    cluster.restart(server);
    cluster.run(60_000);
    stop(server);
  },
  "restart each server with a leave": ({ cluster, release, old }) => {
    for (const server of old) {
      cluster.remove(server);
      cluster.run(2000);
      cluster.untilReady(cluster.add(release, server.zone, server.id));
      expect(cluster.voters).toHaveLength(old.length);
    }
  },
  "restart each server slowly": ({ cluster, old }) => {
    for (const server of old) {
      stop(server);
      cluster.run(20_000);
      cluster.restart(server);
    }
  },
};

test(
  "under the habits of automation, the quorum holds, and the cluster ends with as many voters as before",
  async () => {
    await forEachSeed((prng) => {
      const cluster = drawCluster(prng);
      const count = cluster.voters.length;
      const habits = [1, 2].map(() => prng.pick(Object.keys(HABITS)));
      for (const habit of habits) {
        HABITS[habit](automationOf(cluster, prng));
        cluster.run(30_000);
        const running = cluster.servers.filter(({ isRunning }) => isRunning);
        expect([habit, idsOf(cluster.voters), cluster.expected]).toEqual([habit, idsOf(running), count]);
        // Until cleanup, the replaced servers would count as standbys of their zones.
        if (cluster.settings.hasRedundancyZones) cluster.settle();
      }
      cluster.settle();
      expect([habits, cluster.servers.length, cluster.voters.length, cluster.expected]).toEqual([
        habits,
        count,
        count,
        count,
      ]);
    });
  },
  SEEDS_MS_MAX,
);

test(
  "a replacement of any release restores the voters, and only an operator lowers their number",
  async () => {
    await forEachSeed((prng) => {
      const cluster = drawCluster(prng);
      // It would keep dead standbys after an operator has made the cluster smaller.
      cluster.settings.minQuorum = 0;
      let count = cluster.voters.length;
      for (let step = 0; step < 4; step += 1) {
        const lost = prng.pick(cluster.voters);
        if (count > 3 && prng.chance(0.2)) {
          cluster.remove(lost);
          count -= 1;
        } else {
          if (prng.chance(0.5)) cluster.drop(lost);
          else stop(lost);
          cluster.settle();
          expect(cluster.expected).toBe(count);
          cluster.add(prng.pick(RELEASES), lost.zone);
        }
        cluster.settle();
        const running = cluster.servers.filter(({ isRunning }) => isRunning);
        expect([idsOf(cluster.voters), running.length, cluster.expected]).toEqual([idsOf(running), count, count]);
      }
    });
  },
  SEEDS_MS_MAX,
);

test("a cluster forms whatever the zones and releases, and misses no voter afterwards", async () => {
  await forEachSeed((prng) => {
    const count = prng.between(2, 7);
    const cluster = new ModelCluster(count, count, { hasRedundancyZones: prng.chance(0.5) });
    for (let at = 1; at <= count; at += 1) {
      cluster.add(prng.pick(RELEASES), prng.pick(["", "a", "b", "c"]));
      cluster.run(5000);
      expect(cluster.founderCount > 0).toBe(at < count);
      if (at < count) expect(cluster.voters).toHaveLength(1);
    }
    expect(cluster.expected).toBe(cluster.voters.length);
  });
});

test.each([
  [3, {}, 3, 3],
  [3, { bootstrapExpect: 0 }, 3, 3],
  [3, { minQuorum: 1 }, 3, 2],
  [3, { minQuorum: 2 }, 3, 2],
  [5, {}, 5, 5],
  [5, { bootstrapExpect: 3, minQuorum: 5 }, 5, 5],
  [5, { bootstrapExpect: 3 }, 3, 3],
  [5, { minQuorum: 4 }, 4, 4],
  [5, { minQuorum: 3, cleanupDeadServers: false }, 5, 5],
])(
  "of %d servers with %j, a minority stops: %d keep their vote, and %d stay members",
  (count, settings, voters, members) => {
    const cluster = formed(count, settings);
    const away = cluster.voters.slice((count + 1) / 2);
    away.forEach(stop);
    cluster.run(DEFAULTS.stabilizationMs);
    expect(cluster.voters).toHaveLength(count);
    cluster.run(30_000);
    expect(cluster.voters).toHaveLength(voters);
    cluster.settle();
    for (const server of away) cluster.restart(server);
    expect([cluster.servers.length, cluster.voters.length, cluster.expected]).toEqual([members, members, count]);
  },
);

test("a server that has left raises the size by its return only while it has no successor", () => {
  const cluster = formed(3);
  cluster.remove(cluster.voters[2]);
  cluster.untilReady(cluster.add(SAME));
  cluster.run(1000);
  cluster.untilReady(cluster.add(SAME, "", "s2"));
  expect([cluster.voters.length, cluster.expected]).toEqual([4, 3]);
});

test("a single server removes its dead learner", () => {
  const cluster = formed(1);
  stop(cluster.add(SAME));
  cluster.settle();
  expect(idsOf(cluster.servers)).toEqual(["s0"]);
});

test("a successor takes the vote of the dead server, not that of one that has just restarted", () => {
  const cluster = formed(5);
  stop(cluster.voters[4]);
  cluster.run(60_000);
  const successor = cluster.add(SAME);
  cluster.run(8000);
  stop(cluster.voters[3]);
  cluster.untilReady(successor);
  expect(idsOf(cluster.voters)).toEqual(["s0", "s1", "s2", "s3", "s5"]);
});

test("a successor takes the vote of a server that has stopped a moment ago, and still counts as healthy", () => {
  const cluster = formed(3, { ageMs: 5000 });
  stop(cluster.voters[2]);
  cluster.untilReady(cluster.add(SAME));
  expect(idsOf(cluster.voters)).toEqual(["s0", "s1", "s3"]);
});

test("a learner that keeps pausing takes the place of a failed voter, but gets no vote beside healthy ones", () => {
  const cluster = formed(3);
  const learner = cluster.add(SAME);
  for (let from = cluster.now + 4000; from < cluster.now + 90_000; from += 6000)
    learner.pauses.push({ from, to: from + 1500 });
  cluster.run(30_000);
  stop(cluster.voters[2]);
  cluster.run(DEFAULTS.stabilizationMs);
  expect(idsOf(cluster.voters)).toEqual(["s0", "s1", "s2"]);
  cluster.run(3000);
  expect(idsOf(cluster.voters)).toEqual(["s0", "s1", "s3"]);
});

test("growth raises the size at once up to three voters, and beyond them after dead_server_after", () => {
  const cluster = formed(1);
  for (const expected of [2, 3, 3, 3]) {
    cluster.untilReady(cluster.add(SAME));
    expect([cluster.voters.length, cluster.expected]).toEqual([cluster.servers.length, expected]);
  }
  cluster.settle();
  expect(cluster.expected).toBe(5);
});

test.each([
  [0, 10_000],
  [10_000, 20_000],
  [3_600_000, 30_000],
])("with a stabilization time of %d ms, a standby is ready after %d ms", (stabilizationMs, waitMs) => {
  const cluster = formed(3, { stabilizationMs });
  const standby = cluster.add(NEWER);
  cluster.run(waitMs);
  expect(standby.isReady).toBe(false);
  cluster.run(1);
  expect(standby).toMatchObject({ isReady: true, isVoter: false });
});

test("after the removal of an unreachable voter, bootstrap_expect still holds", () => {
  for (const bootstrapExpect of [0, 3]) {
    const cluster = formed(3, { bootstrapExpect });
    stop(cluster.voters[2]);
    cluster.remove(cluster.voters[2]);
    expect(cluster.expected).toBe(Math.max(2, bootstrapExpect));
  }
});

test("six servers in three zones expect three voters, also after the standbys are gone", () => {
  const cluster = formed(6, { zones: ["a", "b", "c"] });
  expect([cluster.voters.length, cluster.expected]).toEqual([3, 3]);
  cluster.servers = cluster.voters;
  expect(cluster.expected).toBe(3);
});

test("after a migration, one old server takes the place of a lost voter, and the others stay learners", () => {
  const cluster = formed(3);
  for (let at = 0; at < 3; at += 1) {
    expect(idsOf(cluster.voters)).toEqual(["s0", "s1", "s2"]);
    cluster.add(NEWER);
    cluster.settle();
  }
  cluster.drop(cluster.voters[2]);
  cluster.settle();
  expect(cluster.waiting).toHaveLength(2);
  expect(idsOf(cluster.voters)).toEqual(["s0", "s3", "s4"]);
});

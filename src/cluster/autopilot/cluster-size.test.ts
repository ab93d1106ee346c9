import { expect, test } from "bun:test";
import { createPrng, type Prng } from "../../base/index.ts";
import { expectedVoters, presentSize, reducedSize, type ClusterSize } from "./cluster-size.ts";
import type { PlannedServer } from "./plan-types.ts";
import { plan } from "./plan.ts";

const RELEASES = ["1.0.0", "1.1.0", "1.2.0"];
const SETTINGS = {
  cleanupDeadServers: true,
  lastContactThresholdMs: 500,
  trailingLogsMax: 1000,
  minQuorum: 0,
  deadServerAfterMs: 60_000,
  stabilizationMs: 10_000,
  hasUpgradeMigration: true,
};
const FIT = {
  isLeader: false,
  isNonVoter: false,
  isHealthy: true,
  isCaughtUp: true,
  stableMs: 1e6,
  silentMs: 0,
  storeMs: 1,
  responseMs: 1,
};

/** Servers whose autopilot runs the plan until nothing is left to do. */
class Cluster {
  servers: PlannedServer[] = [];
  size: ClusterSize | undefined;
  #count = 0;

  constructor(
    readonly hasRedundancyZones: boolean,
    readonly bootstrapExpect: number,
  ) {}

  get voters() {
    return this.servers.filter(({ isVoter }) => isVoter);
  }

  get expected() {
    return expectedVoters(presentSize(this.size, this), this.bootstrapExpect);
  }

  add(version: string, zone = "") {
    this.servers.push({ ...FIT, id: `s${this.#count}`, isVoter: this.#count++ === 0, version, zone });
  }

  drop({ id }: PlannedServer) {
    this.servers = this.servers.filter((one) => one.id !== id);
  }

  kill({ id }: PlannedServer, silentMs: number) {
    this.servers = this.servers.map((one) => (one.id === id ? { ...one, isHealthy: false, silentMs } : one));
  }

  /** As an operator does. */
  remove(voter: PlannedServer) {
    const step = { votersLeft: this.voters.length - 1, wasReachable: voter.isHealthy };
    this.size = reducedSize(presentSize(this.size, this), { ...step, bootstrapExpect: this.bootstrapExpect });
    this.drop(voter);
  }

  settle(formingUntil = 0) {
    for (let step = 0; step < 20; step += 1) {
      const isForming = formingUntil > this.voters.length;
      if (!isForming) [this.size, formingUntil] = [presentSize(this.size, this), 0];
      const { action, waiting } = plan({
        servers: this.servers,
        settings: { ...SETTINGS, hasRedundancyZones: this.hasRedundancyZones },
        ledMs: 1e6,
        isYoung: false,
        isForming,
        votersExpected: isForming ? formingUntil : this.expected,
        leaderProblem: undefined,
      });
      if (action?.kind === "remove") this.servers = this.servers.filter(({ id }) => id !== action.id);
      else if (action?.kind === "voters") {
        const votes = ({ id, isVoter }) => action.promote.includes(id) || (isVoter && !action.demote.includes(id));
        this.servers = this.servers.map((one) => ({ ...one, isVoter: votes(one) }));
      } else return { isForming, waiting };
    }
    throw new Error("the plan does not converge");
  }
}

function formed(count: number, { zones = [""], bootstrapExpect = count } = {}) {
  const cluster = new Cluster(zones.length > 1, bootstrapExpect);
  for (let at = 0; at < count; at += 1) cluster.add("1.1.0", zones[at % zones.length]);
  expect(cluster.settle(count).isForming).toBe(false);
  return cluster;
}

/** Loses a voter in one of the ways that leave no trace, and adds a server of any release. */
function replaceOne(cluster: Cluster, prng: Prng) {
  const [lost, count] = [prng.pick(cluster.voters), cluster.voters.length];
  if (prng.chance(0.5)) cluster.drop(lost);
  else cluster.kill(lost, 1e6);
  cluster.settle();
  expect([cluster.voters.length, cluster.expected]).toEqual([count - 1, count]);
  cluster.add(prng.pick(RELEASES), lost.zone);
}

test("a replacement of any release restores the voters, and only an operator lowers their number (seed 9)", () => {
  const prng = createPrng(9);
  for (let run = 0; run < 500; run += 1) {
    let count = prng.between(3, 7);
    const zones = prng.chance(0.3) ? Array.from({ length: count }, (_, at) => `z${at}`) : [""];
    const cluster = formed(count, { zones, bootstrapExpect: prng.pick([0, count]) });
    for (let step = 0; step < 8; step += 1) {
      if (count > 3 && prng.chance(0.2)) {
        cluster.remove(prng.pick(cluster.voters));
        count -= 1;
      } else replaceOne(cluster, prng);
      expect(cluster.settle().waiting).toEqual([]);
      expect([run, cluster.voters.length, cluster.expected]).toEqual([run, count, count]);
    }
  }
});

test("a cluster forms whatever the zones and releases, and misses no voter afterwards (seed 10)", () => {
  const prng = createPrng(10);
  for (let run = 0; run < 500; run += 1) {
    const count = prng.between(2, 7);
    const cluster = new Cluster(prng.chance(0.5), count);
    for (let at = 1; at <= count; at += 1) {
      cluster.add(prng.pick(RELEASES), prng.pick(["", "a", "b", "c"]));
      expect([run, cluster.settle(count).isForming]).toEqual([run, at < count]);
      if (at < count) expect([run, cluster.voters.length]).toEqual([run, 1]);
    }
    expect([run, cluster.expected]).toEqual([run, cluster.voters.length]);
  }
});

test("a server that votes before the dead one is removed does not raise the size", () => {
  const cluster = formed(3);
  cluster.kill(cluster.voters[2], 1000);
  cluster.add("1.1.0");
  cluster.settle();
  expect(cluster.voters).toHaveLength(4);
  cluster.kill(cluster.voters[2], 1e6);
  cluster.settle();
  expect([cluster.voters.length, cluster.expected]).toEqual([3, 3]);
});

test("after the removal of an unreachable voter, bootstrap_expect still holds", () => {
  for (const bootstrapExpect of [0, 3]) {
    const cluster = formed(3, { bootstrapExpect });
    cluster.kill(cluster.voters[2], 1000);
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
    expect(cluster.voters.map(({ id }) => id)).toEqual(["s0", "s1", "s2"]);
    cluster.add("1.2.0");
    cluster.settle();
  }
  cluster.drop(cluster.voters[2]);
  expect(cluster.settle().waiting).toHaveLength(2);
  expect(cluster.voters.map(({ id }) => id)).toEqual(["s0", "s3", "s4"]);
});

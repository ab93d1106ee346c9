import { expect } from "bun:test";
import type { Host } from "../host.ts";
import { CALM_DISK, CALM_NETWORK } from "./calm-options.ts";
import type { Scenario } from "./scenario.ts";
import type { Scene } from "./scene.ts";

/** What all machines suffer alike. The election timeout is 1000 ms. */
interface Slowness {
  readonly name: string;
  readonly syncMs: readonly [min: number, max: number];
  readonly linkMs?: number;
  /** Each process runs only once in about this time. */
  readonly pauseMs?: number;
}

const SLOWNESSES: readonly Slowness[] = [
  { name: "syncs of 550 ms", syncMs: [550, 555] },
  { name: "syncs of 2 s", syncMs: [1995, 2000] },
  { name: "syncs of 0.5 to 2 s", syncMs: [500, 2000] },
  { name: "slow links", syncMs: [1, 2], linkMs: 150 },
  { name: "slow CPUs", syncMs: [1, 2], pauseMs: 300 },
  { name: "slow disks, links and CPUs", syncMs: [700, 1400], linkMs: 50, pauseMs: 100 },
];
const FOREVER_MS = 1e9;
const CONNECTING_MS = 800;
/** Long enough for autopilot to judge a new leader. */
const WRITING_MS = 20_000;
/** Enough for a split vote at the slowest disks. */
const ELECTION_MS_MAX = 25_000;
const AUTOPILOT = {
  cleanupDeadServers: true,
  lastContactThresholdMs: 1000,
  trailingLogsMax: 250,
  minQuorum: 3,
  deadServerAfterMs: FOREVER_MS,
  stabilizationMs: 10_000,
  hasRedundancyZones: false,
  hasUpgradeMigration: true,
};

/** Slow machines make writes slow, and nothing else. */
export const SLOW_CLUSTER: readonly Scenario[] = [
  ...SLOWNESSES.flatMap((slowness) => [3, 5].map((count) => equallySlow(slowness, count))),
  ...[3, 5].map((count) => withSlowVoter(count)),
  {
    claim: "disks that all turn slow at once cost no election, and allow a transfer and a promotion",
    setup: { hosts: 4, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      for (const { log } of scene.world.hosts) log.slowDown(2000, FOREVER_MS);
      scene.change(0, { kind: "add-learner", member: scene.member(3) });
      // Without a pause between writes, every catch-up round has entries to store.
      for (let count = 0; count < 100; count += 1) {
        scene.write(0);
        scene.run(200);
      }
      expect(scene.status(0).membership.voters).toHaveLength(4);
      expectSteadyWrites(scene, 0);
      const { process, clock } = scene.host(0);
      let outcome: string | undefined;
      process?.enter(() => process.node?.transfer(scene.key(1), clock.now() + 20_000, ({ kind }) => (outcome = kind)));
      scene.until("the transfer ends", () => outcome !== undefined);
      expect(outcome).toBe("ok");
    },
  },
  {
    claim: "a leader whose disk hangs is replaced within 2 s, by the voter with the fast disk",
    setup: { hosts: 3, voters: 3 },
    play: (scene) => {
      scene.lead(0);
      scene.host(0).log.slowDown(FOREVER_MS, FOREVER_MS);
      scene.host(1).log.slowDown(300, FOREVER_MS);
      scene.write(0);
      expect(scene.elect(scene.others(0), 2000)).toBe(2);
    },
  },
];

function equallySlow({ name, syncMs, linkMs = 1, pauseMs }: Slowness, count: number): Scenario {
  const disk = { ...CALM_DISK, syncMsMin: syncMs[0], syncMsMax: syncMs[1] };
  const network = { ...CALM_NETWORK, latencyMsMin: linkMs, latencyMsMax: 1.1 * linkMs };
  return {
    claim: `${count} servers with ${name} form, keep their leader, replace a dead one and restart`,
    setup: { hosts: count, voters: count, options: { disk, network, isDear: false, life: { autopilot: AUTOPILOT } } },
    play: (scene) => {
      const { hosts } = scene.world;
      scene.until("the cluster forms", () => scene.world.isFormed, 90_000);
      let leader = scene.elect();
      // The simulated network connects only processes that run at the same moment.
      let restartedAt = -Infinity;
      const isConnecting = (): boolean => scene.now < restartedAt + CONNECTING_MS;
      if (pauseMs !== undefined) for (const host of hosts) starve(scene, host, pauseMs, isConnecting);
      expectSteadyWrites(scene, leader);
      for (const isPowerCut of [false, true]) {
        const dead = leader;
        scene.write(dead);
        scene.run(100);
        scene.crash(dead, isPowerCut);
        leader = scene.elect(hosts, ELECTION_MS_MAX);
        scene.restart(dead);
        restartedAt = scene.now;
        expectSteadyWrites(scene, leader);
      }
      for (const { number } of hosts) scene.crash(number, true);
      for (const { number } of hosts) scene.restart(number);
      restartedAt = scene.now;
      expectSteadyWrites(scene, scene.elect(hosts, ELECTION_MS_MAX));
    },
  };
}

function withSlowVoter(count: number): Scenario {
  return {
    claim: `the smallest quorum of ${count} servers elects a leader although one vote takes over 2 s`,
    setup: { hosts: count, voters: count },
    play: (scene) => {
      scene.lead(0);
      // The slow voter lacks an entry, so a fast one must win.
      scene.isolate(count - 1);
      scene.mustWrite(0);
      scene.host(count - 1).log.slowDown(2400, FOREVER_MS);
      for (let dead = 0; dead < (count - 1) / 2; dead += 1) scene.crash(dead, true);
      scene.run(100);
      scene.heal();
      expectSteadyWrites(scene, scene.elect());
    },
  };
}

/** Every write succeeds, and no new term begins. */
function expectSteadyWrites(scene: Scene, leader: number): void {
  const { term } = scene.status(leader);
  for (const end = scene.now + WRITING_MS; scene.now < end;) {
    scene.write(leader);
    scene.run(200);
    scene.mustWrite(leader);
  }
  expect(scene.status(leader)).toMatchObject({ role: "leader", term });
}

function starve(scene: Scene, host: Host, pauseMs: number, isSpared: () => boolean): void {
  const ms = pauseMs * (0.75 + scene.world.random.float() / 2);
  if (!isSpared()) host.process?.pause(ms);
  scene.world.scheduler.after(ms + 1, () => starve(scene, host, pauseMs, isSpared));
}

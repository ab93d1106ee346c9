import { describe, expect, test } from "bun:test";
import type { FaultBody } from "../faults/fault.ts";
import type { Mark } from "../marks.ts";
import { runPlan } from "../run-seed.ts";
import { calmOptions } from "../scenarios/calm-options.ts";
import type { SwarmOptions } from "../swarm.ts";

const LIFE: SwarmOptions["life"] = {
  autopilot: {
    cleanupDeadServers: true,
    lastContactThresholdMs: 300,
    trailingLogsMax: 250,
    minQuorum: 1,
    deadServerAfterMs: 2000,
    stabilizationMs: 500,
    hasRedundancyZones: false,
    hasUpgradeMigration: true,
  },
};
const FAULTS_AT_MS = 8000;

const host = (number: number) => ({ kind: "host", number }) as const;
const wipe = (number: number): FaultBody => ({ kind: "wipe", target: host(number), downMs: 10 });

/** A whole run of three servers and one client, which must pass. Returns the states that it reached. */
function play(given: Partial<SwarmOptions>, ...bodies: readonly FaultBody[]): readonly string[] {
  const calm = calmOptions({ hosts: 3, voters: 3, electionMs: 300 });
  const workload = {
    ...calm.workload,
    clientCount: 1,
    thinkMsMin: 20,
    thinkMsMax: 40,
    readShare: 0.5,
    deadlineMs: 200,
  };
  const options = { ...calm, workload, horizonMs: 14_000, isDear: false, ...given };
  const { violation, marks } = runPlan({ options, faults: bodies.map((body) => ({ at: FAULTS_AT_MS, body })) });
  expect(violation).toBeUndefined();
  return marks.map(([mark]) => mark);
}

function expectReached(reached: readonly string[], ...marks: readonly Mark[]): void {
  expect(marks.filter((mark) => !reached.includes(mark))).toEqual([]);
}

describe("a cluster's life", () => {
  test("empty servers form a cluster that refuses writes until all vote, and replace a lost disk", () => {
    const reached = play({ life: LIFE }, wipe(1));
    expectReached(reached, "cluster created", "write refused while forming", "autopilot promoted a server");
    expectReached(reached, "admitted while forming", "admitted to a formed cluster");
    expect(reached).not.toContain("cluster recovered");
  });

  test("autopilot removes a dead server, which joins again later", () => {
    const reached = play({ life: LIFE }, { kind: "crash", target: host(1), downMs: 1e6, isPowerCut: true });
    expectReached(reached, "autopilot removed a dead server", "admitted to a formed cluster");
  });

  for (const machine of ["tiny", "konsul"] as const) {
    test(`a cluster that lost most disks is recovered from the survivor, with the ${machine} state machine`, () => {
      expectReached(play({ life: LIFE, machine, quorumLossesMax: 1 }, wipe(0), wipe(1)), "cluster recovered");
    });
  }

  test("a server of the old epoch gets no answer from the recovered cluster", () => {
    const reached = play({ hostCount: 4, voterCount: 4, quorumLossesMax: 1 }, wipe(0), wipe(1));
    expectReached(reached, "cluster recovered", "message of an old epoch");
  });

  test("a backup is restored while a client writes", () => {
    expectReached(play({ life: LIFE, machine: "konsul" }, { kind: "restore", afterMs: 1000 }), "backup restored");
  });

  test("the leader recognises a follower that resumes from a memory snapshot", () => {
    const faults = [0, 1].map((at): FaultBody => ({
      kind: "memory-snapshot",
      target: host(at),
      afterMs: 500,
      downMs: 9,
    }));
    expectReached(play({}, ...faults), "memory snapshot recognised");
  });

  for (const minorityAtEnd of ["down", "cut off"] as const) {
    test(`a quorum serves while the minority stays ${minorityAtEnd}`, () => {
      expectReached(play({ minorityAtEnd }), "served while a minority stayed down");
    });
  }
});

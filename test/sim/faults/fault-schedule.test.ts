import { describe, expect, test } from "bun:test";
import { describeFates } from "../report.ts";
import { planSeed, runPlan } from "../run-seed.ts";
import { calmOptions } from "../scenarios/calm-options.ts";
import { NO_FAULTS, skippedCount, sumOf, type FaultCounts } from "./fate.ts";
import type { FaultBody } from "./fault.ts";

const host = (number: number) => ({ kind: "host", number }) as const;
const wipe = (number: number): FaultBody => ({ kind: "wipe", target: host(number), downMs: 1e6 });

/** Three calm voters get these faults, one ms apart. */
function fatesOf(bodies: readonly FaultBody[], quorumLossesMax = 0): FaultCounts {
  const options = { ...calmOptions({ hosts: 3, voters: 3 }), horizonMs: 4000, quorumLossesMax };
  const { violation, faults } = runPlan({
    options,
    faults: bodies.map((body, at) => ({ at: 3000 + at, body })),
    isCutShort: true,
  });
  expect(violation).toBeUndefined();
  return faults;
}

describe("a drawn fault", () => {
  test("is executed, or skipped for a named reason", () => {
    let total = NO_FAULTS;
    for (let seed = 1; seed <= 12; seed += 1) {
      const plan = planSeed(seed, { horizonMs: 5000, machine: "tiny" });
      const { faults } = runPlan({ ...plan, isCutShort: true });
      expect([seed, faults.executed + skippedCount(faults)]).toEqual([seed, plan.faults.length]);
      total = sumOf(total, faults);
    }
    expect(total.executed).toBeGreaterThan(0);
    expect(total.executed + skippedCount(total)).toBe(total.drawn);
  }, 60_000);

  test("does not count as executed if it had no effect", () => {
    const crash: FaultBody = { kind: "crash", target: host(0), downMs: 1e6, isPowerCut: false };
    const trap: FaultBody = { kind: "crash-at-snapshot", target: host(0), moment: "write", downMs: 1 };
    const faults = fatesOf([trap, crash, crash, { kind: "cut-transfers" }, { ...trap, target: host(1) }]);
    expect(describeFates(faults)).toBe(
      "5 faults drawn, 1 executed, 4 skipped (no target: 1; nothing to act on: 1; its moment never came: 1; too late: 1)",
    );
  });

  test("takes the disks of a minority always, and of a quorum only as often as the run allows", () => {
    expect(fatesOf([wipe(0), wipe(1)])).toEqual({ drawn: 2, executed: 1, skipped: { "leaves no quorum": 1 } });
    expect(fatesOf([wipe(0), wipe(1)], 1)).toEqual({ drawn: 2, executed: 2, skipped: {} });
  });
});

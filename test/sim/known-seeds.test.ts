import { expect, test } from "bun:test";
import { planSeed, runPlan } from "./run-seed.ts";

/** Seeds that found a bug, and lie outside of the usual range of `--ci`. */
const KNOWN_SEEDS = [
  { seed: 172, found: "a watcher waited for a read point, as its lagging node had acknowledged a later write" },
  { seed: 181642, found: "compaction went on after both snapshots were found damaged" },
  { seed: 730077, found: "a restore repeated the index of the one before" },
  { seed: 2762922, found: "a watcher waited for a read point after a snapshot's install" },
];

for (const { seed, found } of KNOWN_SEEDS) {
  test(`seed ${seed} passes, in which ${found}`, () => {
    expect(runPlan(planSeed(seed, {})).violation).toBeUndefined();
  });
}

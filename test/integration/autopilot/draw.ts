// The clusters and pauses that the seeded tests of autopilot draw.
import { expect } from "bun:test";
import { createPrng, type Prng } from "../../../src/base/index.ts";
import { seedsOf } from "../../fuzz.ts";
import { ModelCluster, type Server } from "./model-cluster.ts";

/** Clusters begin with the second. As text, the third would sort before it. */
export const RELEASES = ["1.8.0", "1.9.0", "1.10.0"];
const [, SAME] = RELEASES;
const SEEDS = seedsOf(process.env["KONSUL_LONG"] === "1" ? 10_000 : 150);
export const SEEDS_MS_MAX = 3_600_000;

export function formed(count: number, { zones = [""], bootstrapExpect = count, ageMs = 70_000, ...settings } = {}) {
  const cluster = new ModelCluster(count, bootstrapExpect, { hasRedundancyZones: zones.length > 1, ...settings });
  for (let at = 0; at < count; at += 1) cluster.add(SAME, zones[at % zones.length]);
  cluster.run(ageMs);
  expect(cluster.founderCount).toBe(0);
  return cluster;
}

/** Its settings may be unset, or those of a smaller cluster. */
export function drawCluster(prng: Prng) {
  const count = prng.pick([3, 3, 3, 4, 5, 5, 6, 7, 7]);
  return formed(count, {
    zones: prng.chance(0.2) ? Array.from({ length: count }, (_, at) => `z${at}`) : [""],
    bootstrapExpect: prng.pick([0, 3, count]),
    minQuorum: prng.pick([0, 0, prng.between(3, count), count]),
    ageMs: prng.pick([5000, 70_000, 700_000]),
  });
}

export async function forEachSeed(check: (prng: Prng) => unknown) {
  for (const seed of SEEDS) {
    try {
      await check(createPrng(seed));
    } catch (cause) {
      throw new Error(`FUZZ_SEED=${seed}: ${cause.message}`, { cause });
    }
  }
}

/** A host that has just booted stalls a few times, and each stall begins the stabilization time again. */
export function drawPauses(cluster: ModelCluster, server: Server, prng: Prng) {
  let from = cluster.now;
  for (let count = prng.between(2, 4); count > 0; count -= 1) {
    from += prng.between(1000, 9000);
    server.pauses.push({ from, to: from + prng.between(1200, 2000) });
  }
}

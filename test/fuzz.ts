// The seeds of all model and property tests. They begin at 1, or at FUZZ_FROM, which the weekly run sets. FUZZ_SEED
// repeats one seed, and FUZZ_SECONDS makes each `forSeeds` run that long with new seeds.
import { createPrng, type Prng } from "../src/base/index.ts";

/** A long run must stay below this, or it has a leak. */
const RSS_BYTES_MAX = 1024 ** 3;

const { FUZZ_FROM, FUZZ_SECONDS, FUZZ_SEED } = process.env;

/** The first seed of this run, for a test that has only one. Its name should print it. */
export const SEED = Number(FUZZ_SEED ?? FUZZ_FROM ?? (FUZZ_SECONDS === undefined ? 1 : Date.now() % 1e9));
if (!Number.isSafeInteger(SEED) || SEED < 1) throw new Error("FUZZ_SEED and FUZZ_FROM must be positive integers");

/** Whether the seeds are the usual ones. Only these are known to reach every rare case that a test counts. */
export const HAS_USUAL_SEEDS = SEED === 1 && FUZZ_SEED === undefined;

export function seedsOf(count: number): number[] {
  return Array.from({ length: FUZZ_SEED === undefined ? count : 1 }, (_, at) => SEED + at);
}

/** Runs `check` with `count` seeds. A failure names its seed. */
export async function forSeeds(count: number, check: (random: Prng) => void | Promise<void>): Promise<void> {
  const end = performance.now() + 1000 * Number(FUZZ_SECONDS ?? 0);
  const last = SEED + seedsOf(count).length - 1;
  let seed = SEED;
  for (; seed <= last || performance.now() < end; seed += 1) {
    try {
      await check(createPrng(seed));
    } catch (cause) {
      console.log(`Repeat with FUZZ_SEED=${seed}`);
      throw cause;
    }
  }
  if (FUZZ_SECONDS === undefined) return;
  const rss = process.memoryUsage.rss();
  console.log(`${seed - SEED} seeds from ${SEED}; ${Math.round(rss / 1e6)} MB resident`);
  if (rss > RSS_BYTES_MAX) throw new Error("The run has leaked memory");
}

export function randomBytes(random: Prng, count: number): Buffer {
  return Buffer.from(Array.from({ length: count }, () => random.between(0, 256)));
}

/** A copy with a few bytes changed, inserted or removed, mostly near the beginning. */
export function damage(random: Prng, original: Uint8Array): Buffer {
  let bytes = Buffer.from(original);
  for (let count = random.between(1, 4); count > 0; count -= 1) {
    const at = random.between(0, random.chance(0.5) ? Math.min(bytes.length, 16) : bytes.length);
    const inserted = random.chance(0.5)
      ? randomBytes(random, random.between(0, 3))
      : Buffer.alloc(random.pick([1, 1, 5, 11]), random.pick([0, 0x7f, 0x80, 0xff]));
    bytes = Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + random.pick([0, 1, inserted.length]))]);
  }
  return bytes;
}

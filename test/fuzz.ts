// Seeded fuzzing. FUZZ_SECONDS makes each test run that long with new seeds, and FUZZ_SEED repeats one seed.
import { createPrng, type Prng } from "../src/base/index.ts";

/** A long run must stay below this, or it has a leak. */
const RSS_BYTES_MAX = 1024 ** 3;

/** Runs `check` with the seeds 1 to `count`. A failure names its seed. */
export async function forSeeds(count: number, check: (random: Prng) => void | Promise<void>): Promise<void> {
  const { FUZZ_SECONDS, FUZZ_SEED } = process.env;
  const isLong = FUZZ_SECONDS !== undefined;
  const first = Number(FUZZ_SEED ?? (isLong ? Date.now() : 1));
  const end = performance.now() + 1000 * Number(FUZZ_SECONDS ?? 0);
  const last = first + (FUZZ_SEED === undefined ? count - 1 : 0);
  let seed = first;
  for (; seed <= last || performance.now() < end; seed += 1) {
    try {
      await check(createPrng(seed));
    } catch (cause) {
      console.log(`Repeat with FUZZ_SEED=${seed}`);
      throw cause;
    }
  }
  if (!isLong) return;
  const rss = process.memoryUsage.rss();
  console.log(`${seed - first} seeds from ${first}; ${Math.round(rss / 1e6)} MB resident`);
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

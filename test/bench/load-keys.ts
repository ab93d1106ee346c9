import type { Calls } from "./systems.ts";

const TRANSACTION = 128;
const LOADERS = 4;
/** A prime above any number of keys, so that its multiples reach each key once. */
const STRIDE = 61_361_813;

/** Writes this many keys of 20 bytes with values of 100, in ascending order. */
export async function loadKeys(system: Calls, url: string, keys: number): Promise<void> {
  await writeKeys(system, url, keys, (at) => at);
}

/** Writes each key of {@link loadKeys} once more, in scattered order. */
export async function overwriteKeys(system: Calls, url: string, keys: number): Promise<void> {
  await writeKeys(system, url, keys, (at) => (at * STRIDE) % keys);
}

async function writeKeys(system: Calls, url: string, keys: number, keyAt: (at: number) => number): Promise<void> {
  let next = 0;
  const loader = async (): Promise<void> => {
    while (next < keys) {
      const from = next;
      next += TRANSACTION;
      const count = Math.min(TRANSACTION, keys - from);
      await system.load(
        url,
        Array.from({ length: count }, (_, at) => `km${String(keyAt(from + at)).padStart(18, "0")}`),
      );
    }
  };
  await Promise.all(Array.from({ length: LOADERS }, loader));
}

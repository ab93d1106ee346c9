/** The gate's slow tests take turns in so many shards, which are numbered from 1. */
export const SHARDS = 6;

/** Tells the tests which shard of the gate runs. Outside of the gate it is unset. */
export const SHARD_VARIABLE = "GATE_SHARD";

/** Reads the value of `--gate`, such as 2/6. */
export function parseShard(text: string): number {
  const shard = Number.parseInt(text, 10);
  if (text === `${shard}/${SHARDS}` && shard >= 1 && shard <= SHARDS) return shard;
  throw new TypeError(`--gate needs a shard from 1/${SHARDS} to ${SHARDS}/${SHARDS}, not "${text}"`);
}

/** In the gate, the first and the last release always run, and the others take turns. Elsewhere, all run. */
export function releasesInTurn<T>(releases: readonly T[], shard = process.env[SHARD_VARIABLE]): readonly T[] {
  if (shard === undefined) return releases;
  return releases.filter((_, at) => at === 0 || at === releases.length - 1 || at % SHARDS === Number(shard) % SHARDS);
}

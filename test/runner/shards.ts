/** The gate's slow tests take turns in so many shards, which are numbered from 1. */
export const SHARDS = 6;

/** Reads the value of `--gate`, such as 2/6. */
export function parseShard(text: string): number {
  const shard = Number.parseInt(text, 10);
  if (text === `${shard}/${SHARDS}` && shard >= 1 && shard <= SHARDS) return shard;
  throw new TypeError(`--gate needs a shard from 1/${SHARDS} to ${SHARDS}/${SHARDS}, not "${text}"`);
}

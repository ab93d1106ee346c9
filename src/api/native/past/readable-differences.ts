import { diffKeys, type DiffQuery, type KeyDiff, type ServerContext } from "../../../app/index.ts";
import { compareBytes, isSameBytes, keyText } from "../../../base/index.ts";
import type { ReadableNames } from "../readable.ts";

/** The readable keys that differ, in order. Only the prefixes that the token's rules name are scanned. */
export async function* readableDifferences(
  context: ServerContext,
  query: DiffQuery,
  names: ReadableNames,
): AsyncGenerator<KeyDiff> {
  const first = query.from ?? query.prefix;
  for (const beginning of names.beginnings) {
    const prefix = startsWith(beginning, query.prefix) ? beginning : query.prefix;
    const start = compareBytes(first, prefix) > 0 ? first : prefix;
    if (!startsWith(start, prefix) || !startsWith(prefix, beginning)) continue;
    for (let from: Uint8Array | undefined = start; from !== undefined;) {
      const { found, next } = await diffKeys(context, { ...query, prefix, from });
      yield* found.filter(({ key }) => names.allows(keyText(key)));
      from = next;
    }
  }
}

function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return isSameBytes(bytes.subarray(0, prefix.length), prefix);
}

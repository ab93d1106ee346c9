import { fromUtf8 } from "../base/index.ts";
import { readKvRow, readRecorded, RECORDED_TABLES } from "../fsm/index.ts";
import { readBatch, type Stretch } from "./batch.ts";
import type { OldRow } from "./scan.ts";
import type { Segments } from "./segments.ts";

/**
 * Adds the TTLs to old rows of keys. A key's own lease is deleted by the entry that replaces the row, so a second pass
 * over the same changes finds them all.
 */
export function* withTtls(
  segments: Segments,
  rows: readonly OldRow[],
  stretch: Stretch,
): Generator<undefined, readonly OldRow[]> {
  const leases = rows.map(({ row }) => (row instanceof Uint8Array ? readKvRow(row).lease : undefined));
  const missing = new Set(leases.filter((lease) => lease !== undefined));
  const ttls = new Map<string | undefined, number>();
  for (const bytes of missing.size === 0 ? [] : segments.read(stretch)) {
    for (const { index, key, before } of readBatch(bytes, { table: RECORDED_TABLES.leases })) {
      if (index <= stretch.behind || !(before instanceof Uint8Array) || !missing.delete(fromUtf8(key))) continue;
      const { isOfKey, ttlMs } = readRecorded.leases(before);
      if (isOfKey) ttls.set(fromUtf8(key), ttlMs);
    }
    yield undefined;
  }
  return rows.map((row, at) => (ttls.has(leases[at]) ? { ...row, ttlMs: ttls.get(leases[at]) } : row));
}

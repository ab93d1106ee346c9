import type { Client } from "../agent-api/client.ts";
import { toFields } from "../agent-api/json-record.ts";
import type { Skipped } from "./bulk-change.ts";
import { holderOf, toEntry, type Entry } from "./entry.ts";
import { KeyPages } from "./key-pages.ts";

export interface PortableKey {
  readonly entry: Entry;
  readonly index: number;
}

interface Reading {
  readonly prefix: string;
  readonly isConsistent: boolean;
  readonly limit?: number;
  /** Gets the keys that would outlive their holder or their TTL if they were written elsewhere. */
  readonly onSkip: (skipped: Skipped) => void;
}

/** The keys under a prefix with their TTLs, page by page, as of one point in time. @throws CommandFailed */
export async function* portableKeys(client: Client, reading: Reading): AsyncGenerator<readonly PortableKey[]> {
  const { prefix, isConsistent, limit, onSkip } = reading;
  for await (const items of new KeyPages(client).all({ prefix, consistent: String(isConsistent) }, limit)) {
    yield items.map(toFields).flatMap((fields) => {
      const { key, ttl, modify_index: index } = fields;
      const isTtlUnknown = typeof ttl !== "string" && "expires" in fields;
      const reason = holderOf(fields) ?? (isTtlUnknown ? "unknown_ttl" : undefined);
      if (reason === undefined)
        return [{ entry: { ...toEntry(fields), ...(typeof ttl === "string" && { ttl }) }, index: Number(index) }];
      onSkip({ key: String(key), reason });
      return [];
    });
  }
}

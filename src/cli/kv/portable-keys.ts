import type { Client } from "../agent-api/client.ts";
import { listIn, toFields, toRecord } from "../agent-api/json-record.ts";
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
  let expiring: ReadonlyMap<unknown, unknown> | undefined;
  for await (const items of new KeyPages(client).all({ prefix, consistent: String(isConsistent) }, limit)) {
    const known = (expiring ??= await expiringKeys(client, prefix));
    yield items.map(toFields).flatMap((fields) => {
      const { key, ttl, modify_index: index } = fields;
      const isTtlUnknown = typeof ttl !== "string" && ("expires" in fields || known.get(key) === index);
      const reason = holderOf(fields) ?? (isTtlUnknown ? "unknown_ttl" : undefined);
      if (reason === undefined)
        return [{ entry: { ...toEntry(fields), ...(typeof ttl === "string" && { ttl }) }, index: Number(index) }];
      onSkip({ key: String(key), reason });
      return [];
    });
  }
}

/** The modify indexes of the keys that expire. In 0.3.0, only this list shows them. */
async function expiringKeys(client: Client, prefix: string): Promise<ReadonlyMap<unknown, unknown>> {
  const query = new URLSearchParams({ prefix, ending: "true", limit: "10000", consistent: "false" });
  const { bytes } = await client.request("GET", `/kv/?${query.toString()}`);
  return new Map(listIn(toRecord(bytes), "rows").map(({ key, modify_index: index }) => [key, index]));
}

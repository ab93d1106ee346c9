import { lineOf } from "../../bulk/entry.ts";
import { carried } from "../../bulk/plan.ts";
import type { Skipped } from "../../bulk/run.ts";
import { readKeys, readPrefix } from "../api/bulk-keys.ts";
import { download } from "../text/download.ts";
import { skippedText } from "../text/skipped.ts";

/** Downloads the named keys, or all under the prefix, as `konsul kv export` prints them. Returns what it skipped. */
export async function exportKeys(
  prefix: string,
  names: ReadonlySet<string> | undefined,
  cancelled: AbortSignal,
): Promise<string> {
  const [lines, skipped]: [string[], Skipped[]] = [[], []];
  const found = await (names === undefined ? readPrefix(prefix, cancelled) : readKeys(names, cancelled));
  cancelled.throwIfAborted();
  for await (const { entry } of carried(found, (one) => skipped.push(one))) lines.push(`${lineOf(entry)}\n`);
  const name = names === undefined ? prefix.split("/").findLast(Boolean) : undefined;
  download(new Blob(lines, { type: "application/x-ndjson" }), `${name ?? "keys"}.jsonl`);
  return skippedText(skipped);
}

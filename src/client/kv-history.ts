import { checkInteger, checkOptions, toPoint } from "./arguments.ts";
import { toEntry } from "./entry.ts";
import type { History, HistoryOptions, RevertOptions, RevertResult, Version } from "./kv-types.ts";
import { withQuery } from "./reply.ts";
import type { Transport } from "./transport.ts";
import type { KeyReverted, PrefixReverted, KeyVersion, KeyVersions } from "./api-types.ts";

/** A prefix is reverted in requests of this many keys, so that each ends within its time limit. */
const REVERT_KEYS = 1000;

export async function readHistory(transport: Transport, key: string, options: HistoryOptions): Promise<History> {
  checkOptions(options, ["limit", "stale", "signal"]);
  const { limit, stale, signal } = options;
  const parameters = {
    key,
    versions: true,
    limit: checkInteger("limit", limit, 1),
    consistent: String(stale !== true),
  };
  const { versions, more, complete } = await transport.json<KeyVersions>({
    path: withQuery("/kv", parameters),
    signal,
  });
  return { versions: versions.map(toVersion), more, complete };
}

export async function revert(
  transport: Transport,
  scope: { readonly key: string } | { readonly prefix: string },
  options: RevertOptions,
): Promise<RevertResult> {
  checkOptions(options, ["to", "dryRun", "signal"]);
  const { dryRun = false, signal } = options;
  const isKey = "key" in scope;
  const retry = dryRun ? "always" : isKey ? "with-key" : "if-not-applied";
  const skipped: RevertResult["skipped"][number][] = [];
  let [created, changed, deleted] = [0, 0, 0];
  for (let [to, from]: [string, string | undefined] = [toPoint("to", options.to), undefined]; ;) {
    const parameters = { ...scope, revert: to, dry_run: dryRun, from, limit: isKey ? undefined : REVERT_KEYS };
    const path = withQuery(isKey ? "/kv" : "/kv/", parameters);
    const part: KeyReverted | PrefixReverted = await transport.json({ method: "PUT", path, retry, signal });
    created += part.created;
    changed += part.changed;
    deleted += part.deleted;
    if ("skipped" in part) skipped.push(...part.skipped);
    [to, from] = [String(part.to), "next" in part ? part.next : undefined];
    if (from === undefined) return { to: part.to, created, changed, deleted, skipped };
  }
}

function toVersion(wire: KeyVersion): Version {
  const { kind, modify_index: modifyIndex, time, by, key, create_index, flags } = wire;
  const hasValue = key !== undefined && create_index !== undefined && flags !== undefined;
  return {
    kind,
    modifyIndex,
    entry: hasValue ? toEntry({ ...wire, key, create_index, flags }) : undefined,
    time: time === null ? undefined : new Date(time),
    by: by ?? undefined,
    subject: wire.by_subject,
  };
}

import {
  ApiError,
  badRequest,
  checkKey,
  checkPrefix,
  formatDuration,
  indexOf,
  planKeyRevert,
  revertKeys,
  RevertReport,
  untilReadable,
  write,
  writeStep,
  type ServerContext,
  type SkipReason,
  type WriteCall,
} from "../../../app/index.ts";
import { compareBytes, messageOf, type LogIndex } from "../../../base/index.ts";
import { rejectBody } from "../bodies/body.ts";
import { readOnlyRuns } from "../bodies/revert-body.ts";
import type { KeyCall } from "../keys/key-call.ts";
import { failureOf } from "../keys/key-failure.ts";
import { indexParameter, timeParameter } from "../past/time-parameter.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { HISTORY_ERASED, KEY_REVERTED, PREFIX_REVERTED } from "../schemas/history.ts";

// The handlers of `kv.ts` that revert or erase past values.

const NOT_REVERTED: Readonly<Record<SkipReason, string>> = {
  locked: "that would end the lock that a session holds on it, or that version was a lock that has been released",
  leased:
    "it is attached to an etcd lease that it did not have then, or that version had a lease that has expired. Write the value instead",
  lock_record: "it records the last run of a job",
  changed: "it was changed concurrently",
  erased: "that version was erased",
  dropped: "that version was dropped from the history, which had no room for it",
  excluded: "history.exclude covers it, so its past values are not retained",
};

export async function revertKey(
  context: ServerContext,
  call: KeyCall<typeof KEY_REVERTED>,
  query: Query,
): Promise<Response> {
  await rejectBody(call.request, "does not go with revert");
  const { keyText, caller, respond } = call;
  const [key, cas, isDryRun] = [checkKey(call.key), query.index("cas"), query.flag("dry_run")];
  const target = await targetOf(context, call, query);
  const { step, current } = await planKeyRevert(context, call, key, target.to);
  if (typeof step === "string") throw notReverted(step);
  const seenIndex = current?.modifyIndex ?? 0;
  if (step.kind === "delete")
    await caller.demand([{ resource: "kv", capability: "delete", scope: { exact: keyText } }]);
  const report = new RevertReport();
  const about = {
    key: keyText,
    ...target,
    ...(step.kind === "set-with-ttl" ? { ttl: formatDuration(step.ttlMs) } : {}),
  };
  if (isDryRun) {
    if (cas !== undefined && cas !== seenIndex) throw failureOf({ kind: "cas-conflict", modifyIndex: seenIndex });
    if (step.kind === "delete" && current === undefined) throw failureOf({ kind: "not-found" });
    report.add({ step }, current !== undefined, undefined);
    return respond.json({ message: "Dry run", ...about, ...report.fields });
  }
  // Only a delete could remove a lock that is acquired meanwhile.
  const result = await writeStep(context, call, {
    key,
    step,
    cas: cas ?? (step.kind === "delete" ? seenIndex : undefined),
  });
  if (result.kind === "cas-conflict" && cas === undefined) throw notReverted("changed");
  if (result.kind !== "kv-set" && result.kind !== "kv-delete") throw failureOf(result);
  const { modifyIndex } = result;
  context.kvCounters[result.kind === "kv-set" ? "put" : "delete"].increase();
  report.add({ step }, result.kind === "kv-delete" || result.createIndex !== modifyIndex, modifyIndex);
  const message = result.kind === "kv-set" ? "Stored" : "Deleted";
  return respond.json({ message, ...about, modify_index: modifyIndex, ...report.fields });
}

function notReverted(reason: SkipReason): ApiError {
  return new ApiError("conflict", `The key was not reverted: ${NOT_REVERTED[reason]}`, { fields: { reason } });
}

export async function revertPrefix(
  context: ServerContext,
  call: Call<typeof PREFIX_REVERTED>,
  query: Query,
): Promise<Response> {
  const prefix = query.prefix();
  const from = query.key("from") ?? prefix;
  const limit = query.integer("limit", { min: 1, max: 1_000_000 }) ?? Infinity;
  const isDryRun = query.flag("dry_run");
  const only = await readOnlyRuns(call.request, query);
  const target = await targetOf(context, call, query);
  const until = await indexParameter(context, query, "until");
  const wanted = {
    prefix,
    from: compareBytes(from, prefix) < 0 ? prefix : from,
    limit,
    to: target.to,
    until,
    only,
    isDryRun,
  };
  const { report, next } = await revertKeys(context, call, wanted);
  const { gate } = call.caller;
  const skipped = report.skipped.map(({ key, reason, hasData }) => ({
    key: gate.keyName(key),
    reason,
    ...(hasData === true && { data: true }),
  }));
  return call.respond.json({
    message: isDryRun ? "Dry run" : "Reverted",
    ...report.fields,
    left: skipped.map(({ key }) => key),
    skipped,
    ...target,
    next: next && gate.keyName(next),
  });
}

/** The point in time of a revert, as it was understood. It waits for a consistent state to compare with. */
async function targetOf(
  context: ServerContext,
  { request }: WriteCall,
  query: Query,
): Promise<{ readonly to: LogIndex; readonly to_time?: string }> {
  const point = timeParameter(context, query, "revert");
  if (point === undefined) throw badRequest("revert", "must name the point in time to revert to");
  await untilReadable(context.replica, { isConsistent: true, signal: request.signal });
  const to = await indexOf(context, point);
  return point.kind === "time" ? { to, to_time: new Date(point.timeMs).toISOString() } : { to };
}

/** Erases the past values of a key, or with `recurse` of all keys that start with it, on all servers. */
export async function eraseHistory(
  context: ServerContext,
  call: KeyCall<typeof HISTORY_ERASED>,
  query: Query,
): Promise<Response> {
  const isPrefix = query.flag("recurse");
  const key = isPrefix ? checkPrefix(call.key) : checkKey(call.key);
  const { modifyIndex } = await write(context, call, { kind: "history-purge", key, isPrefix });
  const others = context.confirmErasure(modifyIndex);
  await context.history?.finishErasures().catch((cause: unknown) => {
    const why = `The erasure is in the log, but this server could not rewrite its history yet and will retry: ${messageOf(cause)}`;
    throw new ApiError("internal", why);
  });
  const unconfirmed = await others;
  const { kv } = context.replica.fsm;
  const current = isPrefix ? kv.count(key, 1) > 0 : kv.get(key) !== undefined;
  return call.respond.json({
    message: "Erased",
    key: call.keyText,
    modify_index: modifyIndex,
    current,
    unconfirmed,
    backup_url: context.backup?.status().url,
  });
}

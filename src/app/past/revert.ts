import { batches, formatIndexRuns, indexRunsOf, isInRuns, type IndexRun, type LogIndex } from "../../base/index.ts";
import type { PrefixReverted, RevertUndo } from "../../client/api-types.ts";
import type { KvOperation } from "../../fsm/index.ts";
import type { Context, ServerContext } from "../context.ts";
import { ApiError } from "../errors.ts";
import { uncancellable, unexpectedResult, write, type WriteCall } from "../write.ts";
import { diffKeys } from "./key-diff.ts";
import { wasEphemeral } from "./past-holder.ts";
import { planBulkRevert, type RevertSkip } from "./revert-plan.ts";
import { writeStep, type KeyStep } from "./revert-write.ts";

export interface RevertQuery {
  readonly prefix: Uint8Array;
  readonly to: LogIndex;
  /** A key that changed after this index is skipped. */
  readonly until: LogIndex | undefined;
  /** Only the writes with these indexes are reverted, each to the version that it replaced. */
  readonly only: readonly IndexRun[] | undefined;
  readonly isDryRun: boolean;
  /** The first key and the size of the page. */
  readonly from: Uint8Array;
  readonly limit: number;
}

interface RevertCounts extends Pick<PrefixReverted, "reverted" | "created" | "changed" | "deleted"> {
  readonly undo: RevertUndo | undefined;
}

/** What a revert did, or would do. */
export class RevertReport {
  created = 0;
  changed = 0;
  deleted = 0;
  readonly skipped: ({ readonly key: Uint8Array } & RevertSkip)[] = [];
  /** The indexes of the writes. */
  readonly #written = new Set<LogIndex>();

  /** `index`: of the write; undefined in a dry run. */
  add({ step }: Pick<KeyStep, "step">, existed: boolean, index: LogIndex | undefined): void {
    if (step.kind === "delete") this.deleted += 1;
    else if (existed) this.changed += 1;
    else this.created += 1;
    if (index !== undefined) this.#written.add(index);
  }

  /** The fields of the response. A revert with the parameters of `undo` undoes this one. */
  get fields(): RevertCounts {
    const { created, changed, deleted } = this;
    const runs = indexRunsOf(this.#written);
    const [first] = runs;
    const until = runs.at(-1)?.[1] ?? 0;
    const only = runs.length > 1 && { only: formatIndexRuns(runs) };
    const undo = first && { to: first[0] - 1, until, writes: this.#written.size, ...only };
    return { reverted: created + changed + deleted, created, changed, deleted, undo };
  }
}

interface CheckedStep extends KeyStep {
  readonly cas: LogIndex;
}

/** A transaction has two operations for each key. */
const BATCH = {
  countMax: 64,
  sizeMax: 256 * 1024,
  sizeOf: ({ key, step }: CheckedStep): number => key.length + (step.kind === "delete" ? 0 : step.row.value.length),
};
const PAGE = 1000;

/**
 * Reverts the keys under a prefix to their versions at an index. Each write is a compare-and-set, so concurrent changes
 * are kept. `next`: the first key beyond the limit. @throws ApiError, which says how many keys were reverted
 */
export async function revertKeys(
  context: ServerContext,
  call: WriteCall,
  query: RevertQuery,
): Promise<{ readonly report: RevertReport; readonly next: Uint8Array | undefined }> {
  const report = new RevertReport();
  // Half a revert is worse than a whole one that its client does not see.
  const toTheEnd = uncancellable(call);
  let next: Uint8Array | undefined = query.from;
  try {
    for (let left = query.limit; next !== undefined && left > 0; left -= PAGE) {
      const page = await planPage(context, report, { ...query, from: next, limit: Math.min(left, PAGE) });
      if (query.isDryRun) for (const one of page.steps) report.add(one, one.cas > 0, undefined);
      else for await (const batch of batches(page.steps, BATCH)) await writeBatch(context, toTheEnd, report, batch);
      ({ next } = page);
    }
  } catch (cause) {
    const { fields } = report;
    if (!(cause instanceof ApiError) || fields.undo === undefined) throw cause;
    const message = `${cause.message}. Before that, ${fields.reverted} keys were reverted: repeat the revert to finish it`;
    throw new ApiError(cause.code, message, { fields: { ...cause.fields, ...fields }, headers: cause.headers });
  }
  return { report, next };
}

async function planPage(
  context: ServerContext,
  report: RevertReport,
  { to, until = Infinity, only, prefix, from, limit }: RevertQuery,
): Promise<{ readonly steps: readonly CheckedStep[]; readonly next: Uint8Array | undefined }> {
  const { found, next } = await diffKeys(context, { since: to, prefix, from, limit, only });
  const steps: CheckedStep[] = [];
  for (const { key, before, after, index, beforeTtlMs: ttlMs } of found) {
    const ephemeral = await wasEphemeral(context, key, before);
    const one = { key, old: before, current: typeof after === "string" ? undefined : after, ttlMs, ephemeral };
    const step = planBulkRevert(context, one, index > until || (only !== undefined && !isInRuns(only, index)));
    if ("reason" in step) report.skipped.push({ key, ...step });
    else steps.push({ key, step, cas: one.current?.modifyIndex ?? 0 });
  }
  return { steps, next };
}

/** Plain keys share a transaction. Others, and all keys of a failed transaction, get an entry each. */
async function writeBatch(
  context: Context,
  call: WriteCall,
  report: RevertReport,
  batch: readonly CheckedStep[],
): Promise<void> {
  const plain = batch.filter(({ step }) => step.kind === "set" || step.kind === "delete");
  const result =
    plain.length === 0
      ? undefined
      : await write(context, call, { kind: "kv-txn", operations: plain.flatMap(operationsOf) });
  if (result?.kind === "kv-txn") for (const one of plain) report.add(one, one.cas > 0, result.modifyIndex);
  const rest = result?.kind === "kv-txn" ? batch.filter((one) => !plain.includes(one)) : batch;
  const writes = rest.map(async (one) => {
    const own = await writeStep(context, call, one);
    if (own.kind === "kv-set" || own.kind === "kv-delete") report.add(one, one.cas > 0, own.modifyIndex);
    else if (own.kind === "cas-conflict" || own.kind === "not-found")
      report.skipped.push({ key: one.key, reason: "changed" });
    else throw unexpectedResult(own);
  });
  // The report must count every write that happened, also if another one fails.
  await Promise.allSettled(writes);
  await Promise.all(writes);
}

function operationsOf({ key, step, cas }: CheckedStep): readonly KvOperation[] {
  const check: KvOperation = { op: "check-index", key, index: cas };
  if (step.kind === "delete") return [check, { op: "delete", key }];
  return [check, { op: "set", key, value: step.row.value, flags: step.row.flags }];
}

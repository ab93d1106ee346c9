// The revert of a prefix. The leader plans and writes it from its history, a page for each request.
import { formatIndexRuns, indexRunsOf, parseIndexRuns, type IndexRun } from "../base/index-runs.ts";
import type { PrefixReverted } from "../client/api-types.ts";
import { bodyOf, type Sender } from "./sender.ts";
import { BulkError } from "./error.ts";
import type { Run } from "./run.ts";

/** Keys of one request, which stays well below the timeout. */
const PAGE = 2000;
/** A revert sends its indexes in the URL, whose length is limited. */
const RUNS_MAX = 200;
/** The reasons for which an old value cannot be brought back. */
const LOST: ReadonlySet<string> = new Set(["erased", "dropped", "excluded"]);

export interface RevertRange {
  readonly to: string | number;
  /** A key that changed after this point in time is skipped. */
  readonly until?: string | number | undefined;
  /** Only the writes with these indexes are reverted. */
  readonly only?: readonly IndexRun[] | undefined;
}

/** Returns `to` as an index. @throws as `apply` */
export async function revertPages(
  sender: Sender,
  range: RevertRange & { readonly prefix: string; readonly isDryRun: boolean },
  run: Run,
): Promise<number> {
  const { prefix, until, only, isDryRun } = range;
  let page: Partial<PrefixReverted> = {};
  do {
    run.beforeWrite();
    const query = new URLSearchParams({ prefix, revert: String(page.to ?? range.to), limit: String(PAGE) });
    if (until !== undefined) query.set("until", String(until));
    if (only !== undefined) query.set("only", formatIndexRuns(only));
    if (page.next !== undefined) query.set("from", page.next);
    if (isDryRun) query.set("dry_run", "true");
    const reply = await sender.send({ method: "PUT", path: `/kv/?${query.toString()}` });
    page = bodyOf<PrefixReverted>(reply);
    // An error has counts, too, if the page was partly written.
    addReverted(run, page, (until ?? only) !== undefined);
    if (reply.status >= 300) throw new BulkError(sender.explain(reply));
  } while (page.next !== undefined);
  return Number(page.to);
}

/** Records the response to a revert. `sparesChanged`: the user has asked to leave later changes alone. */
export function addReverted(run: Run, body: Partial<PrefixReverted>, sparesChanged = false): void {
  for (const effect of ["created", "changed", "deleted"] as const) run.countMany(effect, body[effect] ?? 0);
  for (const { key, reason, data } of body.skipped ?? []) {
    const isFailure = data === true || LOST.has(reason) || (reason === "changed" && !sparesChanged);
    run.skip({ key, reason, isFailure });
  }
  if (body.undo === undefined) return;
  const { to, until, writes, only } = body.undo;
  const runs = only === undefined ? undefined : parseIndexRuns(only);
  for (const [first, last] of runs ?? [[to + 1, until]])
    for (let index = first; index <= last; index += 1) run.addIndex(index);
  // A leader of 1.1.0 does not say which of the entries are its own.
  if (runs === undefined && until - to > writes)
    run.ruleOutUndo(
      "No undo is offered: other clients wrote meanwhile, and the leader does not tell their writes apart",
    );
}

/** The reverts that take back exactly the writes with these indexes, in the order in which to run them. */
export function undoRanges(indexes: readonly number[]): readonly RevertRange[] {
  const runs = indexRunsOf(indexes);
  return Array.from({ length: Math.ceil(runs.length / RUNS_MAX) }, (_, at) => {
    const part = runs.slice(at * RUNS_MAX, (at + 1) * RUNS_MAX);
    // If other entries lie between the run's own, the bounds alone would revert them too.
    return { to: (part[0]?.[0] ?? 1) - 1, until: part.at(-1)?.[1], only: runs.length > 1 ? part : undefined };
  }).toReversed();
}

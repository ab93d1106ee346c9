// The revert of a prefix. The leader plans and writes it from its history, a page for each request.
//
// A page is many writes, so it takes no idempotency key, and only its response names them. Repeating a page finishes
// it, but the writes of an attempt without a response stay unknown.
import { formatIndexRuns, indexRunsOf, parseIndexRuns, type IndexRun } from "../base/index-runs.ts";
import { urlKey } from "../base/url-key.ts";
import type { PrefixReverted } from "../client/api-types.ts";
import { bodyOf, keyPath, mayBeApplied, type Sender, type SenderReply, type SenderRequest } from "./sender.ts";
import { BulkError, NotApplied } from "./error.ts";
import type { Run } from "./run.ts";

/** Keys of one request, which stays well below the timeout. */
const PAGE = 2000;
/** The longest `only` in a URL, which is where a leader of 2.0.0 takes it. Proxies allow a request line of 8 KiB. */
const ONLY_LENGTH_MAX = 6400;
const OLD_LEADER =
  "The leader runs a release that cannot revert this list of writes: upgrade the servers to 2.1.0, and repeat the command";
/** The reasons for which an old value cannot be brought back. */
const LOST: ReadonlySet<string> = new Set(["erased", "dropped", "excluded"]);

export interface RevertRange {
  readonly to: string | number;
  /** A key that changed after this point in time is skipped. */
  readonly until?: string | number | undefined;
  /** Only the writes with these indexes are reverted. */
  readonly only?: readonly IndexRun[] | undefined;
}

interface PrefixRange extends RevertRange {
  readonly prefix: string;
  readonly isDryRun: boolean;
}

/** Returns `to` as an index. @throws as `apply` */
export async function revertPages(sender: Sender, range: PrefixRange, run: Run): Promise<number> {
  let page: Partial<PrefixReverted> = {};
  do {
    run.beforeWrite();
    const request = pageRequest(range, page);
    const reply = await (range.isDryRun ? sender.send(request) : writePage(sender, request, run));
    page = bodyOf<PrefixReverted>(reply);
    // An error has counts, too, if the page was partly written.
    addReverted(run, page, (range.until ?? range.only) !== undefined);
    const isBodyRejected = request.body !== undefined && ["body", "only"].includes(bodyOf(reply).field ?? "");
    if (reply.status === 400 && isBodyRejected) throw new BulkError(OLD_LEADER);
    if (reply.status >= 300) throw new BulkError(sender.explain(reply));
  } while (page.next !== undefined);
  return Number(page.to);
}

function pageRequest({ prefix, to, until, only, isDryRun }: PrefixRange, last: Partial<PrefixReverted>): SenderRequest {
  const query = new URLSearchParams({ prefix, revert: String(last.to ?? to), limit: String(PAGE) });
  const list = only === undefined ? undefined : formatIndexRuns(only);
  const isInBody = list !== undefined && encodeURIComponent(list).length > ONLY_LENGTH_MAX;
  if (until !== undefined) query.set("until", String(until));
  // A leader of 1.1.0 would ignore the body and revert every change, but it rejects the empty parameter.
  if (list !== undefined) query.set("only", isInBody ? "" : list);
  if (last.next !== undefined) query.set("from", last.next);
  if (isDryRun) query.set("dry_run", "true");
  return { method: "PUT", path: `/kv/?${query.toString()}`, ...(isInBody && { body: JSON.stringify({ only: list }) }) };
}

async function writePage(sender: Sender, request: SenderRequest, run: Run): Promise<SenderReply> {
  const endWrite = run.beginWrite();
  const onRepeat: SenderRequest["onRepeat"] = (error, isUnknown) => {
    addReverted(run, error);
    if (isUnknown) run.addUnknown();
  };
  const reply = await sender.send({ ...request, onRepeat }).catch((cause: unknown) => {
    if (cause instanceof NotApplied) endWrite();
    throw cause;
  });
  if (!mayBeApplied(reply)) endWrite();
  return reply;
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

/** The revert that takes back exactly the writes with these indexes. Undefined: there are none. */
export function undoRange(indexes: readonly number[]): RevertRange | undefined {
  const runs = indexRunsOf(indexes);
  const [first] = runs;
  // If other entries lie between the run's own, the bounds alone would revert them too.
  return first && { to: first[0] - 1, until: runs.at(-1)?.[1], only: runs.length > 1 ? runs : undefined };
}

/**
 * Reads the index before a run's first write. A revert to it also covers writes with an unknown outcome, and those of
 * other clients. A denied read has the agent's index, too. Undefined: a proxy has removed it. @throws as `apply`
 */
export async function startIndex(
  sender: Sender,
  scope: { readonly key: string } | { readonly prefix: string },
): Promise<number | undefined> {
  const path =
    "key" in scope
      ? keyPath(urlKey(scope.key), { consistent: "true" })
      : `/kv/?${new URLSearchParams({ ...scope, keys: "true", limit: "1", consistent: "true" }).toString()}`;
  const reply = await sender.send({ method: "GET", path });
  // The agent's own message suggests a stale read, which is no remedy for a write.
  if (bodyOf(reply).error === "no_leader") throw new BulkError("No cluster leader, so nothing was changed: try again");
  if (reply.status >= 500) throw new BulkError(sender.explain(reply));
  const index = Number(reply.headers?.get("x-konsul-index"));
  return index > 0 ? index : undefined;
}

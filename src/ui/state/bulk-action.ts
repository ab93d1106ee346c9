import { plural } from "../../base/quantity-text.ts";
import { undo } from "../../bulk/undo.ts";
import type { Run, Skipped } from "../../bulk/run.ts";
import { agent } from "../api/bulk-keys.ts";
import { errorMessage } from "../api/request.ts";
import { skippedText } from "../text/skipped.ts";
import { progress, showFailure, showResult, type Action } from "./result.ts";
import { token } from "./token.ts";
import { recordAction, removeAction } from "./undo.ts";

interface BulkAction {
  readonly run: Run;
  /** Such as `Moved`. */
  readonly verb: string;
  /** Follows the count, such as ` to web/`. */
  readonly detail?: () => string;
  readonly open?: string;
  /** The keys that an undo cannot bring back. */
  readonly final?: readonly Skipped[];
  /** Returns the keys that it left. Default: the undo from the entries that the run has retained. */
  readonly takeBack?: () => Promise<readonly Skipped[]>;
}

/** A run that is continued replaces its entry in the undo list. */
const recorded = new WeakMap<Run, Action>();

/**
 * Does a change of many keys, and shows what it did with its Undo, also if it fails or is cancelled halfway. Returns
 * false if it can be continued. @throws what `work` throws before its first write
 */
export async function perform(
  what: BulkAction,
  cancelled: AbortSignal,
  work: () => Promise<unknown>,
): Promise<boolean> {
  const { run, verb, detail, open } = what;
  const secret = token.peek();
  run.stopIfInterrupted = () => {
    cancelled.throwIfAborted();
    if (token.peek() !== secret) throw new DOMException("The login has ended", "AbortError");
    progress.value = `${plural(run.keyCount, "key")} so far`;
  };
  const problem = await work()
    .finally(() => (progress.value = ""))
    .then(
      () => undefined,
      (cause: unknown) => {
        if (!cancelled.aborted && !hasWritten(run)) throw cause;
        return cause === cancelled.reason ? "Cancelled" : errorMessage(cause);
      },
    );
  // The result names keys, and its Undo holds their values: neither is for the tab's next user.
  if (token.peek() !== secret) {
    if (problem !== undefined) showResult("A change of many keys stopped with its login", true);
    return true;
  }
  const text = `${verb} ${plural(run.keyCount, "key")}${detail?.() ?? ""}`;
  const note = `${skippedText(run.skipped)} ${run.noUndo === undefined ? "" : `${run.noUndo}.`}`.trim();
  const earlier = recorded.get(run);
  if (earlier !== undefined) removeAction(earlier);
  const action =
    hasWritten(run) && run.noUndo === undefined
      ? recordAction({ text, name: "", note, undo: async () => takeBack(what), ...(open !== undefined && { open }) })
      : undefined;
  if (action !== undefined) recorded.set(run, action);
  const summary = `${text}. ${note}`.trim().slice(0, -1);
  if (problem !== undefined) showFailure(`${summary}. Stopped early: ${problem}`, action);
  else if (run.hasFailures) showFailure(summary, action);
  else showResult(action ?? summary);
  return problem === undefined;
}

function hasWritten(run: Run): boolean {
  return run.indexes.length + run.unsettled.size > 0;
}

async function takeBack({ run, final = [], takeBack: own }: BulkAction): Promise<string | undefined> {
  const skipped = await (own?.() ?? undo(agent, run));
  const left = [...skipped, ...final.filter(({ key }) => run.applied?.has(key) === true)];
  return left.length === 0 ? undefined : `${skippedText(left, "Not brought back")} The rest was undone`;
}

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { revertPrefix, type Reverted } from "../api/history.ts";
import { mayDo } from "../api/permissions.ts";
import { UndoNotice } from "../components/undo-notice.tsx";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { recordAction, type Action } from "../state/undo.ts";
import { usePermissions } from "../state/permissions.ts";
import { errorMessage } from "../api/request.ts";
import { plural } from "../text/numbers.tsx";
import { skippedText } from "../text/skipped.ts";
import { when } from "../text/times.tsx";

interface RevertPrefixOptions {
  readonly prefix: string;
  /** The indexes that are compared. */
  readonly since: number;
  readonly until: number;
  /** The time of `since`. */
  readonly from: number;
  /**
   * The number of keys that differ; 0 hides the button. The result of a revert stays visible, although nothing differs
   * after it.
   */
  readonly count: number;
  /** How many of them did not exist at `since`: the revert deletes these. */
  readonly createdCount: number;
}

/** Reverts all keys that differ. The dialog shows the counts of a dry run, and the revert uses its indexes. */
export function RevertPrefix({
  prefix,
  since,
  until,
  from,
  count,
  createdCount,
}: RevertPrefixOptions): JSX.Element | null {
  const mayWrite = mayDo(usePermissions({ resource: "kv", name: prefix }), "write");
  const [plan, setPlan] = useState<(Reverted & { readonly run: () => Promise<Reverted> }) | undefined>(undefined);
  const [done, setDone] = useState<Action | undefined>(undefined);
  const [error, setError] = useState("");
  if (!mayWrite || (count === 0 && done === undefined && plan === undefined)) return null;
  const range = { prefix, to: since, until };
  const preview = (): void => {
    setError("");
    setDone(undefined);
    revertPrefix(range, true).then(
      (found) => setPlan({ ...found, run: async () => revertPrefix(range) }),
      (cause: unknown) => setError(errorMessage(cause)),
    );
  };
  const run = async (): Promise<void> => {
    if (plan === undefined) return;
    const result = await plan.run();
    const undo = async (): Promise<unknown> => result.undo && revertPrefix({ prefix, ...result.undo });
    const text = `Reverted ${plural(result.reverted, "key")} (${countsText(result)})`;
    setDone(recordAction({ text, name: "", undo, note: skippedText(result.skipped) }));
  };
  return (
    <div class="bar">
      <button type="button" hidden={plan !== undefined || count === 0} onClick={preview}>
        {createdCount === count
          ? `Delete all ${count} new keys…`
          : `Revert all ${count} keys${createdCount > 0 ? `, deleting ${createdCount}` : ""}…`}
      </button>
      {plan !== undefined && (
        <ConfirmDialog
          confirmLabel={`${plan.deleted === plan.reverted ? "Delete" : "Revert"} ${plural(plan.reverted, "key")}`}
          onConfirm={run}
          onClose={() => setPlan(undefined)}
        >
          {plan.deleted === plan.reverted
            ? `Delete ${plural(plan.deleted, "key")}, which did not exist at ${when(from)}?`
            : `Revert ${plural(plan.reverted, "key")} to their state at ${when(from)}? Result: ${countsText(plan)}.`}{" "}
          {skippedText(plan.skipped)}
        </ConfirmDialog>
      )}
      {done !== undefined && <UndoNotice key={done.at} action={done} onClose={() => setDone(undefined)} />}
      {error !== "" && (
        <span class="red" role="alert">
          {error}.
        </span>
      )}
    </div>
  );
}

function countsText({ created, changed, deleted }: Reverted): string {
  return `${created} created, ${changed} changed, ${deleted} deleted`;
}

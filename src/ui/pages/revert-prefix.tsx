import type { JSX } from "preact";
import { indexRunsOf } from "../../base/index-runs.ts";
import { plural } from "../../base/quantity-text.ts";
import { shellWord } from "../../base/shell-word.ts";
import { revertPages, startIndex, undoRange } from "../../bulk/revert.ts";
import { Run, type Skipped } from "../../bulk/run.ts";
import { sender } from "../api/bulk-keys.ts";
import { mayDo } from "../api/permissions.ts";
import { PlannedDialog, type Plan } from "../components/planned-dialog.tsx";
import { useDialog } from "../components/use-dialog.tsx";
import { BulkAction } from "../state/bulk-action.ts";
import { owned } from "../state/owned.ts";
import { usePermissions } from "../state/permissions.ts";
import { skippedText } from "../text/skipped.ts";
import { timeOfDay } from "../text/times.tsx";

interface RevertPrefixOptions {
  readonly prefix: string;
  /** The indexes that are compared. */
  readonly since: number;
  readonly until: number;
  /** The time of `since`. */
  readonly from: number;
  /** The number of keys that differ; 0 hides the button. Undefined: there are more than are listed. */
  readonly count: number | undefined;
  /** How many of them did not exist at `since`: the revert deletes these. */
  readonly createdCount: number;
}

/** The last revert, if it stopped early. Another one to the same index continues it, so one result covers both. */
const unfinished = owned<{ readonly prefix: string; readonly to: number; readonly action: BulkAction } | undefined>(
  undefined,
);

/** Reverts all keys that differ. The dialog shows the counts of a dry run, and the revert uses its indexes. */
export function RevertPrefix(options: RevertPrefixOptions): JSX.Element | null {
  const { prefix, count, createdCount } = options;
  const mayWrite = mayDo(usePermissions({ resource: "kv", name: prefix }), "write");
  const dialog = useDialog();
  if (!mayWrite || (count === 0 && !dialog.isOpen)) return null;
  const open = (): void =>
    dialog.open((onClose) => <PlannedDialog plan={async () => planRevert(options)} onClose={onClose} />);
  return (
    <div class="bar">
      <button type="button" hidden={dialog.isOpen} onClick={open}>
        {count === undefined
          ? "Revert all keys…"
          : createdCount === count
            ? `Delete all ${count} new keys…`
            : `Revert all ${count} keys${createdCount > 0 ? `, deleting ${createdCount}` : ""}…`}
      </button>
      {dialog.element}
    </div>
  );
}

async function planRevert({ prefix, since: to, until, from }: RevertPrefixOptions): Promise<Plan> {
  const plan = new Run();
  // Without `only`, keys that changed only after `until` would be named as skipped.
  const range = { prefix, to, until, only: [[to + 1, until]] } as const;
  await revertPages(sender, { ...range, isDryRun: true }, plan);
  const [keys, skipped] = [plural(plan.keyCount, "key"), skippedText(plan.skipped)];
  if (plan.keyCount === 0) throw new Error(`No key can be reverted. ${skipped}`.trim().slice(0, -1));
  const scope = prefix === "" ? "in the whole store" : `with the prefix ${prefix}`;
  const onlyDeletes = plan.counts.deleted === plan.keyCount;
  return {
    confirmLabel: `${onlyDeletes ? "Delete" : "Revert"} ${keys}`,
    children: onlyDeletes
      ? `Delete ${keys} ${scope}, which did not exist at ${timeOfDay(from)}? ${skipped}`
      : `Revert ${keys} ${scope} to their state at ${timeOfDay(from)}? Result: ${countsText(plan)}. Each gets back the flags and the TTL that it had then, so a permanent key may expire again. ${skipped}`,
    onConfirm: async (cancelled) => {
      const last = unfinished.peek();
      const isContinued = last?.prefix === prefix && last.to === to && last.action.run.inverse === undefined;
      const action = isContinued ? last.action : await newRevert(prefix, scope);
      action.run.forgetSkipped();
      const isFinished = await action.perform(cancelled, async (run) =>
        revertPages(sender, { ...range, isDryRun: false }, run),
      );
      unfinished.value = isFinished ? undefined : { prefix, to, action };
    },
  };
}

async function newRevert(prefix: string, scope: string): Promise<BulkAction> {
  return new BulkAction({
    verb: "Reverted",
    detail: (run) => (run.hasUnknown ? ` ${scope}` : ` ${scope} (${countsText(run)})`),
    takeBack: async (run) => undo(prefix, run),
    unknownNote: unknownNote(prefix, await startIndex(sender, { prefix })),
  });
}

async function undo(prefix: string, run: Run): Promise<readonly Skipped[]> {
  const back = run.beginUndo();
  back.forgetSkipped();
  const range = undoRange(run.indexes);
  const only = indexRunsOf(run.indexes);
  if (range !== undefined) await revertPages(sender, { ...range, only, prefix, isDryRun: false }, back);
  return back.skipped;
}

function unknownNote(prefix: string, start: number | undefined): string {
  const unknown = "The outcome of a write is unknown, so no undo is offered.";
  if (start === undefined) return unknown;
  const command = `konsul kv revert --prefix=${shellWord(prefix)} --to ${start}`;
  return `${unknown} The command “${command}” reverts all changes since the start, also other clients'.`;
}

function countsText({ counts: { created, changed, deleted } }: Run): string {
  return `${created} created, ${changed} changed, ${deleted} deleted`;
}

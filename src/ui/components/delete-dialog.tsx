import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { apply } from "../../bulk/apply.ts";
import { check } from "../../bulk/check.ts";
import { deleteSteps } from "../../bulk/plan.ts";
import { Run, type Skipped } from "../../bulk/run.ts";
import { sender, readKeys, readPrefix } from "../api/bulk-keys.ts";
import { BulkAction } from "../state/bulk-action.ts";
import { clearSelection } from "../state/selected-keys.ts";
import { namedText, skippedText } from "../text/skipped.ts";
import { PlannedDialog, type Plan } from "./planned-dialog.tsx";

interface DeleteDialogOptions {
  /** The prefix that the page shows. */
  readonly prefix: string;
  /** The selected keys. Default: all keys under the prefix. */
  readonly names?: ReadonlySet<string>;
  readonly onClose: () => void;
}

/** Deletes keys as they were when it opened. It names them, as they may not be on screen. */
export function DeleteDialog(options: DeleteDialogOptions): JSX.Element {
  return <PlannedDialog plan={async () => planDeletion(options)} onClose={options.onClose} />;
}

async function planDeletion({ prefix, names }: DeleteDialogOptions): Promise<Plan> {
  const found = await (names === undefined ? readPrefix(prefix) : readKeys(names));
  if (found.length === 0) throw new Error("The keys do not exist any more");
  const final: Skipped[] = [];
  const steps = deleteSteps(found, final);
  await check(sender, steps, new Run());
  const keys = steps.map(({ key }) => key);
  const { here = [], elsewhere = [] } = Object.groupBy(keys, (key) => (key.startsWith(prefix) ? "here" : "elsewhere"));
  const locked = found.filter(({ state }) => state.session !== undefined).map(({ entry }) => entry.key);
  const sentences = [
    `Delete ${plural(keys.length, "key")}?`,
    namedText(`Outside ${prefix}`, elsewhere),
    namedText("These locks end", locked),
    skippedText(final, "Undo cannot bring back"),
    namedText(
      prefix === "" ? "Keys" : `Under ${prefix}`,
      here.map((key) => key.slice(prefix.length) || key),
    ),
  ];
  return {
    confirmLabel: "Delete",
    children: sentences.join(" "),
    onConfirm: async (cancelled) => {
      const action = new BulkAction({ verb: "Deleted", final });
      if (await action.perform(cancelled, async (run) => apply(sender, steps, run))) clearSelection();
    },
  };
}

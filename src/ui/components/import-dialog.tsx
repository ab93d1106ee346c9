import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { apply } from "../../bulk/apply.ts";
import { check } from "../../bulk/check.ts";
import { importSteps } from "../../bulk/plan.ts";
import { readEntries } from "../../bulk/read-entry.ts";
import { Run, type Step } from "../../bulk/run.ts";
import { agent } from "../api/bulk-keys.ts";
import { perform } from "../state/bulk-action.ts";
import { plural } from "../text/numbers.tsx";
import { skippedText } from "../text/skipped.ts";
import { PlannedDialog, type Plan } from "./planned-dialog.tsx";

interface ImportDialogOptions {
  readonly file: File;
  readonly onClose: () => void;
}

/** Shows the changes that a file would make, before anything is written. */
export function ImportDialog({ file, onClose }: ImportDialogOptions): JSX.Element {
  const [isConsul, setConsul] = useState(false);
  return (
    <PlannedDialog
      key={isConsul}
      plan={async () => planImport(file, isConsul)}
      fields={
        <label class="field">
          <input type="checkbox" checked={isConsul} onChange={(event) => setConsul(event.currentTarget.checked)} />
          All values are base64
        </label>
      }
      onClose={onClose}
    />
  );
}

async function planImport(file: File, isConsul: boolean): Promise<Plan> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const steps = ({ skipped }: Run): AsyncGenerator<Step> =>
    importSteps(readEntries([bytes], { file: file.name, isConsul }), skipped);
  const plan = new Run();
  await check(agent, steps(plan), plan, { countsRepeats: true });
  const { created, changed, unchanged } = plan.counts;
  return {
    confirmLabel: "Import",
    children: `${file.name} adds ${plural(created, "key")} and changes ${changed}. ${unchanged} ${unchanged === 1 ? "is" : "are"} unchanged. ${skippedText(plan.skipped)}`,
    onConfirm: async (cancelled) => {
      const run = Run.undoable();
      await perform({ run, verb: "Imported" }, cancelled, async () => apply(agent, steps(run), run));
    },
  };
}

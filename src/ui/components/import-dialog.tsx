import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { apply } from "../../bulk/apply.ts";
import { check } from "../../bulk/check.ts";
import { jsonObjects } from "../../bulk/json-values.ts";
import { asShown, importSteps } from "../../bulk/plan.ts";
import { isNativeLine, readEntries } from "../../bulk/read-entry.ts";
import { Run, type Effect, type Step } from "../../bulk/run.ts";
import { sender, readKeys } from "../api/bulk-keys.ts";
import { BulkAction } from "../state/bulk-action.ts";
import { namedText, skippedText } from "../text/skipped.ts";
import { PlannedDialog, type Plan } from "./planned-dialog.tsx";

interface ImportDialogOptions {
  readonly file: File;
  /** The prefix that the page shows. The file may have keys of any other. */
  readonly prefix: string;
  readonly onClose: () => void;
}

/** Shows the changes that a file would make, before anything is written. */
export function ImportDialog({ file, prefix, onClose }: ImportDialogOptions): JSX.Element {
  const [isConsul, setConsul] = useState(false);
  // Another format replaces the dialog, and with it the Cancel of a running import.
  const [isStarted, setStarted] = useState(false);
  return (
    <PlannedDialog
      key={isConsul}
      plan={async () => planImport({ file, prefix }, isConsul, () => setStarted(true))}
      fields={
        <label class="field">
          <input
            type="checkbox"
            checked={isConsul}
            disabled={isStarted}
            onChange={(event) => setConsul(event.currentTarget.checked)}
          />
          All values are base64
        </label>
      }
      onClose={onClose}
    />
  );
}

async function planImport(
  { file, prefix }: Omit<ImportDialogOptions, "onClose">,
  isConsul: boolean,
  onStart: () => void,
): Promise<Plan> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  if (isConsul) await rejectOwnExport(bytes, file.name);
  const steps = (run: Run): AsyncGenerator<Step> =>
    importSteps(readEntries([bytes], { file: file.name, isConsul }), run);
  // The first effect on each key.
  const effects = new Map<string, Effect>();
  const plan = new Run({ onCount: (effect, key) => effects.set(key, effects.get(key) ?? effect) });
  await check(sender, steps(plan), plan, { countsRepeats: true });
  const keysWith = (wanted: Effect): readonly string[] =>
    [...effects].flatMap(([key, effect]) => (effect === wanted ? [key] : []));
  const current = await readKeys(new Set(keysWith("changed")));
  const { created, changed, unchanged } = plan.counts;
  const sentences = [
    `${file.name} adds ${plural(created, "key")} and changes ${changed}.`,
    `${unchanged} ${unchanged === 1 ? "is" : "are"} unchanged.`,
    isConsul ? "Every value is decoded from base64." : "",
    namesText("Changes", keysWith("changed"), prefix),
    namesText("Adds", keysWith("created"), prefix),
    skippedText(plan.skipped),
  ];
  return {
    confirmLabel: "Import",
    children: sentences.join(" "),
    onConfirm: async (cancelled) => {
      onStart();
      await new BulkAction({ verb: "Imported" }).perform(cancelled, async (run) =>
        apply(sender, asShown(steps(run), effects, current), run),
      );
    },
  };
}

/** Text such as `true` is valid base64 too, so the values alone would not show the mistake. @throws Error */
async function rejectOwnExport(bytes: Uint8Array, name: string): Promise<void> {
  for await (const object of jsonObjects([bytes], name))
    if (isNativeLine(object))
      throw new Error(`Line ${object.line} of ${name} has the format of Konsul's export, whose values are not base64`);
}

/** Keys outside the page's prefix have a sentence of their own, so that many others cannot hide them. */
function namesText(label: string, keys: readonly string[], prefix: string): string {
  const { here = [], elsewhere = [] } = Object.groupBy(keys, (key) => (key.startsWith(prefix) ? "here" : "elsewhere"));
  return `${namedText(`${label} outside ${prefix}`, elsewhere)} ${namedText(label, here)}`;
}

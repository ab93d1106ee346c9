import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { ImportPlan } from "../api/bulk-keys.ts";
import { errorMessage } from "../api/request.ts";
import { download } from "../text/download.ts";
import { skippedText } from "../text/skipped.ts";

export function ExportButton({ prefix }: { readonly prefix: string }): JSX.Element {
  const [label, setLabel] = useState("Export");
  const [note, setNote] = useState("");
  const save = async (): Promise<void> => {
    setLabel("Exporting…");
    try {
      // Not part of the first view's bundle.
      const { exportKeys } = await import("../api/bulk-keys.ts");
      const { file, skipped } = await exportKeys(prefix, undefined);
      setNote(skippedText(skipped));
      download(file, `${prefix.split("/").findLast(Boolean) ?? "keys"}.jsonl`);
      setLabel("Export");
    } catch (cause) {
      setLabel(`Export failed: ${errorMessage(cause)}`);
    }
  };
  return (
    <>
      <button type="button" disabled={label === "Exporting…"} onClick={() => void save()}>
        {label}
      </button>
      {note !== "" && <span role="status">{note}</span>}
    </>
  );
}

export interface PlannedImport {
  readonly name: string;
  readonly isConsul: boolean;
  readonly plan: ImportPlan;
}

/** Reads a file and shows the changes that it would make, before anything is written. */
export function ImportButton({ onPlan }: { readonly onPlan: (planned: PlannedImport | Error) => void }): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const read = async (): Promise<void> => {
    const file = field.current?.files?.[0];
    if (file === undefined) return;
    try {
      const { planImport, readImport, textIn } = await import("../api/bulk-keys.ts");
      const content = readImport(textIn(await file.arrayBuffer()));
      onPlan({ name: file.name, isConsul: content.isConsul, plan: await planImport(content) });
    } catch (cause) {
      onPlan(new Error(`${file.name} cannot be imported: ${errorMessage(cause)}`));
    }
    // Allows choosing the same file again, after fixing it.
    if (field.current !== null) field.current.value = "";
  };
  return (
    <>
      <button type="button" onClick={() => field.current?.click()}>
        Import…
      </button>
      <input ref={field} type="file" hidden aria-label="File to import" onChange={() => void read()} />
    </>
  );
}
